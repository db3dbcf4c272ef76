// Doorkeeper: which frames are for this node. Names and addresses are given by people, and given
// twice: a node of another cluster may have the same id and speak to the same address. What is not
// for this node is dropped and counted, and the log names it now and then.
//
// Turns.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/log.h"
#include "env/env.h"
#include "wire/frames.h"

namespace lockstep::node {

class Doorkeeper {
 public:
  struct Counts {
    std::uint64_t malformed = 0;    // no frame, or of another format version
    std::uint64_t misdirected = 0;  // for another node id
    std::uint64_t foreign = 0;      // of another cluster
    std::uint64_t copies = 0;       // of a second node under a name that is taken
    std::uint64_t former = 0;       // of one whose name is another one's by now
    std::uint64_t disbelieved = 0;  // what no honest member would say
    friend bool operator==(const Counts&, const Counts&) = default;
  };
  // What this node knows of itself.
  struct Self {
    const NodeId& id;
    ClusterId cluster;  // nil: none yet
    // What else the cluster is called around a recovery; nil: nothing.
    std::array<ClusterId, 2> other_names;
    const raft::Membership& members;  // in force; empty if it holds nothing
    raft::Position since;             // when it became a member
    // Its log remembers a time when the cluster had no name: then members may not know it yet.
    bool was_nameless = false;
    // Whether a frame of another cluster is of one that belongs to this one, and mends its storage.
    std::function<bool(const wire::Frame&)> is_mending;
    wire::VersionRange versions;  // that its binary supports
  };

  explicit Doorkeeper(env::Env env) : env_(env) {}

  // The frame, if it is for this node. Questions and answers of those who look for a cluster pass
  // whatever cluster they name: who gets them knows what to make of it.
  std::optional<wire::Frame> admit(Result<wire::Frame> decoded, const Self& self);
  // Whether the frame that was just admitted is meant for a later member with this node's ID. Only
  // its sender's address may be used: this node may have no other way to reach the cluster.
  [[nodiscard]] bool is_for_successor() const { return is_for_successor_; }
  // Counts and names a frame that was admitted, of a node that is heeded at address `kept` alone.
  void turn_away_copy(const wire::Frame& frame, const std::string& kept);
  // Counts and names a frame that was admitted, of one that is no member any more, while another
  // node is under its name, `now`.
  void turn_away_former(const wire::Frame& frame, const raft::Member& now);
  // Counts and names a frame that was admitted, with what the core did not believe
  // (raft::Effects::disbelieved).
  void turn_away_lie(const NodeId& from, const std::string& address);
  // Who takes this node for a member of another cluster, by the frame that was turned away last;
  // nullopt if that was for no such reason.
  struct Claim {
    ClusterId cluster;
    NodeId from;
    std::string address;
  };
  [[nodiscard]] const std::optional<Claim>& claim() const { return claim_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }
  // Not empty while the messages of a second process with a member's ID keep arriving.
  [[nodiscard]] std::string identity_warning() const;

 private:
  struct Duplicate {
    NodeId id;
    std::string ignored;  // The address of each of the two processes.
    std::string kept;
    TimePoint first;  // When its messages were ignored.
    TimePoint last;
  };

  [[nodiscard]] bool is_own(const wire::Frame& frame, const Self& self) const;
  void say(const std::string& about, const std::string& text);

  env::Env env_;
  Counts counts_;
  std::optional<Duplicate> duplicate_;  // Another one is reported once this one has stopped.
  std::optional<Claim> claim_;
  bool is_for_successor_ = false;
  std::map<std::string, TimePoint> said_;  // what was said when; bounded
};

}  // namespace lockstep::node
