// SpaceGate holds back a snapshot that does not fit beside the database. It permits the node to
// overwrite its database, or else tells the operator what is missing and watches for a change.
//
// Overwriting gives up a copy of the data. So enough other members must first confirm that they
// have a durable snapshot that is at least as new: one more than the cluster may lose, and at least
// two. A member confirms by answering an ordinary request for a snapshot. The safety argument is in
// docs/internals/small-disks.md.
//
// Event-loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/snapshot/snapshot_room.h"
#include "raft/membership.h"
#include "wire/frames.h"

namespace lockstep::node {

inline constexpr const char* kRecoveryObstacle = "a forced recovery is in progress";

class SpaceGate {
 public:
  struct Options {
    NodeId self = {};
    // The node answers requests for snapshots. Only members with a newer state then count, so that
    // two nodes cannot rely on each other.
    bool serves_snapshots = false;
    // Returns why this node must keep its database for now, or "".
    std::function<std::string()> obstacle = {};
    std::function<void(const ReusePermit&)> permitted = {};
  };
  struct Offer {
    NodeId from;
    std::uint64_t request_id = 0;  // The requests to the other members get it too.
    LogIndex least;                // The node cannot use an older snapshot.
    sql::ImageLabel label;
    raft::Membership membership;
  };
  using PostFn = std::function<void(const NodeId& to, wire::FrameBody body)>;

  SpaceGate(env::Env env, Options options, PostFn post);

  // Takes an offer that has just arrived and does not fit beside the database.
  void hold(Offer offer, const SnapshotRoom& room);
  // Call this whenever the node wants a snapshot. It returns the least index to ask for, or nothing
  // if asking is of no use now.
  [[nodiscard]] std::optional<LogIndex> admit(LogIndex least);
  void on_reply(const NodeId& from, const wire::ImageReply& reply);
  // A transfer has begun, so nothing is missing any more.
  void clear();
  [[nodiscard]] const SnapshotShortage& shortage() const { return shortage_; }

 private:
  struct Held {
    Offer offer;
    TimePoint since;
    LogIndex required = {};  // It is 0 until the members are asked.
    std::set<NodeId> confirmed = {};
  };

  void tick();
  void judge(const SnapshotRoom& room);
  // Returns the members that have not confirmed yet, as text.
  std::string ask_members();
  void count_confirmations();
  void report_too_small(const SnapshotRoom& room);
  void report_obstacle(const SnapshotRoom& room, const std::string& obstacle);
  void report(std::string text, std::uint64_t disk_bytes);

  env::Env env_;
  const Options options_;
  const PostFn post_;
  std::optional<Held> held_;
  LogIndex floor_;  // Until `floor_until_`, offers below this index are not worth asking for.
  TimePoint floor_until_{};
  TimePoint wanted_at_{};
  TimePoint logged_at_{};
  bool is_measuring_ = false;
  SnapshotShortage shortage_;
  Ticker ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
