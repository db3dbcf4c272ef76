// AddressBook: where other nodes can be reached by their ids. A node says in each frame where it
// listens (reply_to), and answers go there: the log may know an older address, or, at a node that
// was down meanwhile, nobody's. What the log says counts for those that have not been heard since
// it said so.
//
// One name is one node. Two of them have it when a data folder was copied, and either could vote
// where the other has voted. So a node is heeded at one address only, first of all the one that the
// log knows, and at another one when that has been silent for a while.
//
// Turns. Only frames of the own cluster, or of nodes that are being let in, may be noted.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "raft/membership.h"

namespace lockstep::node {

class AddressBook {
 public:
  // A frame came from `id`, which says that it listens at `address`. `members`: those in force.
  // False: a node of that name speaks from another address lately, which is kept: the frame is not
  // to be heeded. The address of `leader` is never evicted: a joining node knows no members until
  // it has fetched the snapshot from there.
  bool note(TimePoint now, const NodeId& id, const std::string& address,
            const raft::Membership& members, const std::optional<NodeId>& leader);
  // Empty: unknown.
  [[nodiscard]] std::string find(const NodeId& id, const raft::Membership& members) const;

 private:
  struct Heard {
    std::string address;
    std::string in_log;                  // what the membership said then; empty: no member
    TimePoint at;                        // when it spoke from there last
    std::optional<TimePoint> in_log_at;  // when it spoke last from where the log says that it is
  };
  void make_room(const raft::Membership& members, const std::optional<NodeId>& leader);

  std::map<NodeId, Heard> heard_;
};

}  // namespace lockstep::node
