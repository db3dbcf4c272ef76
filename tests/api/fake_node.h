// A node::Node whose answers a test scripts. It takes the place of the real one at link time: the
// handler's decisions depend on errors that a real node gives only in rare moments. The core in it
// is real.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "api/handler.h"
#include "node/node.h"
#include "tests/manual_turns.h"

namespace lockstep::api {

// What the node was asked to do, in order: "write", "read weak", "classify", "forward /db/execute",
// "remove n2", "transfer n2" (or "transfer"), "snapshot 5" (or "snapshot"), "hash" (or "hash 7
// 30").
struct Script {
  std::vector<std::string> calls;
  std::vector<wire::Command> commands;  // views into `command_bytes`
  std::deque<std::string> command_bytes;
  std::deque<Result<node::Answer>> answers;  // for write and read; none left: one row affected
  std::deque<Result<wire::ForwardReply>> replies;
  std::deque<sql::CommandResult> parts;  // of a long read's rows, which go on in the answer
  Headers forwarded_headers;             // of the last request that was passed on
  bool hold_answers = false;             // keep the callbacks instead of calling them
  bool hold_work = false;                // The completions of Node::aside() go to `held` too.
  std::vector<node::AnswerFn> held;
  node::ForwardLimit forward_limit = node::ForwardLimit::total;  // of the last forwarded request
  std::vector<node::RequestStatus> writes;                       // cancelling one removes it
  std::vector<node::RequestStatus> slow_reads;
  wire::ClusterVersion cluster_version = wire::kFirstVersion;
  std::deque<node::AttemptOutcome> outcomes;  // of attempts
  bool read_only = true;
  bool applied_in_time = true;
  bool is_lagging = false;
  Status membership_result;
  Status transfer_result;
  Result<bool> snapshot_result = true;
  Result<wire::HashPoint> hash_result = wire::HashPoint{};
  node::NodeStatus status;
};

enum class Standing { leader, follower, leaderless, learner };

// Node "n1" of n1, n2, n3 (alone if leader); a follower follows n2.
std::unique_ptr<node::Node> make_fake_node(Standing standing, Script& script, ManualClock& clock);

}  // namespace lockstep::api
