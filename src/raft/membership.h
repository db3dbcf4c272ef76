// Who belongs to the cluster. A Membership is a value; it travels as the payload of a `config`
// entry and is in force from the moment it is appended, committed or not (dissertation 4.1).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "raft/position.h"

namespace lockstep::raft {

// The longest id or address of a node: two of them fit wherever they are kept (the vote file).
inline constexpr std::size_t kNameBytesMax = 512;
// Whether a node may be called that, or be reached there. (Whether there is one, others look.)
inline bool is_name(std::string_view text) {
  return text.size() <= kNameBytesMax;
}

struct Member {
  NodeId id;
  std::string address;  // "host:port" of its Raft listener; opaque to the core
  // False: a learner (read replica), which receives the log, never votes and is never counted.
  bool voter = true;
  // "http://host:port" of its API, for clients; opaque to the core. Empty: it has not said yet.
  std::string api_addr = {};
  // A point of the log shortly before this member was let in. Who is let in later under the same id
  // has a later one: names come back, and whoever had this one before counts for nothing. {0, 0}
  // for founders, members that peers.json named, and those of 0.1.0.
  Position since = {};
  // A voter whose disk went back to an older copy, and that is a learner until it holds everything
  // again: it is to vote again then.
  bool set_aside = false;
  friend bool operator==(const Member&, const Member&) = default;
};

// But for when they were let in.
bool same_but_since(const Member& a, Member b);

struct Membership {
  std::vector<Member> members;  // sorted by id, ids unique
  // Whose members they are: drawn at the founding, and the same in every entry after it. Nil in
  // clusters that were founded before clusters had names, until a leader gives them one.
  ClusterId cluster = {};
  // What the state machines must do alike; opaque to the core (node/membership/agreement.h). Empty
  // in clusters that were founded before there was such a thing, until a leader gives them some.
  std::string settings = {};

  [[nodiscard]] const Member* find(const NodeId& id) const;
  [[nodiscard]] bool is_voter(const NodeId& id) const;
  [[nodiscard]] std::size_t voter_count() const;
  // Smallest number of voters that is a majority; 1 if there are none.
  [[nodiscard]] std::size_t quorum() const { return voter_count() / 2 + 1; }
  // Adds the member, or replaces the one with its id.
  void put(Member member);
  // Removes the member; nothing if absent.
  void remove(const NodeId& id);
  // Somebody has been let in under this id since one was that was let in at `since`.
  [[nodiscard]] bool has_replaced(const NodeId& id, Position since) const;

  friend bool operator==(const Membership&, const Membership&) = default;
};

// Format (version 5): u8 version, u64 and u64 of the cluster, string settings, u32 count, then per
// member: string id, string address, bool voter, string API address, u64 index and u64 term since
// when, bool set aside. Version 4 does not say who is set aside, version 3 not since when, version
// 2 has no settings either, version 1 neither cluster nor API addresses; what does not need the
// later ones is written in the earliest, and thus each value has one encoding.
std::string encode(const Membership& membership);
// The longest encoding that may come into force, so that it fits wherever it is kept: about 80
// members with long names.
inline constexpr std::size_t kMembershipBytesMax = 4000;
// Errc::corrupt if the bytes are not exactly one well-formed membership.
Result<Membership> decode_membership(std::string_view bytes);

}  // namespace lockstep::raft
