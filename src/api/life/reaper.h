// Reaper decides which member a leader should remove because it has been silent for too long. The
// caller carries that out.
//
// A member is silent while it responds neither to probes nor to Raft messages. The time starts anew
// in every term, because a new leader does not know how long the silence has lasted.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "api/life/life_options.h"
#include "base/time.h"
#include "node/node.h"

namespace lockstep::api {

class Reaper {
 public:
  using Options = ReapTimeouts;
  explicit Reaper(Options options) : options_(options) {}

  // When a member last replied to a Raft message in this term.
  using LastContact = std::function<std::optional<TimePoint>(const NodeId&)>;

  // Returns the member to remove now. Later calls return the same one until it is gone or responds.
  std::optional<NodeId> look(const node::NodeStatus& status, const LastContact& last_contact,
                             TimePoint now);

 private:
  struct Silence {
    raft::Position admission;  // A node that has left and joined again has another one.
    TimePoint since;
  };

  Options options_;
  Term term_;
  std::map<NodeId, Silence> silences_;
};

}  // namespace lockstep::api
