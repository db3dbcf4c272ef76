// GracefulStop is what a node does between SIGTERM and its exit. Each step has a time limit.
// The node reports that it is not ready from the beginning, and serves requests until step 8.
//   1. It waits for `delay`, so that load balancers notice, and then for statements that still run.
//   2. If there are other voters, it flushes its write queue and waits until writes pause. The
//      others may be stopping too, and their queues need a quorum.
//   3. If it leads, it waits for the transactions that a change of leader would abort.
//   4. If it leads, it transfers leadership and waits for the new leader.
//   5. It waits for the transactions of its own streams, which its exit would end. This follows the
//      transfer, because a leader cannot leave new streams to another node.
//   6. It closes its write queue and waits until that is empty.
//   7. It leaves the cluster, if that is asked for.
//   8. It accepts no more clients, and finishes their requests and those that peers have forwarded.
//      Requests that wait for the leader, and with a delay all, get what steps 1, 3 and 5 left.
//   9. It uploads what the archive lacks, unless another node will.
//  10. It takes a snapshot, so that the next start has little to replay.
// Steps that need a node are skipped while none is open, except that queued writes wait for it to
// reopen. Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "api/request/write_queue.h"
#include "base/instruments.h"
#include "base/log.h"
#include "base/result.h"
#include "base/time.h"
#include "env/clock.h"
#include "env/turns.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

// The defaults of GracefulStop::Options.
inline constexpr Tunable<Duration> kStopQuietTimeout{"stop_quiet_timeout", milliseconds(500)};
inline constexpr Tunable<Duration> kStopTransactionsTimeout{"stop_transactions_timeout",
                                                            seconds(10)};
inline constexpr Tunable<Duration> kStopIdleTransactionAge{"stop_idle_transaction_age", seconds(2)};
inline constexpr Tunable<Duration> kStopTransferTimeout{"stop_transfer_timeout", seconds(2)};
inline constexpr Tunable<Duration> kStopDrainTimeout{"stop_drain_timeout", seconds(1)};
inline constexpr Tunable<Duration> kStopSnapshotTimeout{"stop_snapshot_timeout", seconds(5)};
inline constexpr Tunable<Duration> kStopQueueTimeout{"stop_queue_timeout", seconds(5)};

class GracefulStop {
 public:
  // The references outlive the stop.
  struct Parts {
    const env::Clock& clock;
    env::Turns& turns;
    LogSink& log;
    std::function<node::Node*()> node;  // Returns the node that serves at the moment, or null.
    std::function<void(std::function<void()> drained)> drain_requests;
    // Whether the node is serving a request that a peer has forwarded.
    std::function<bool()> serves_peers = [] { return false; };
  };
  struct Options {
    bool step_down = true;
    bool leave_cluster = false;
    std::string user = {};  // The user who asks for the removal. May be empty.
    Duration delay{};
    Duration quiet_limit = kStopQuietTimeout();
    Duration transactions_limit = kStopTransactionsTimeout();  // For steps 1, 3, 5 and 8 together.
    // The stop does not wait for a transaction whose client has been silent for this long.
    Duration idle_limit = kStopIdleTransactionAge();
    Duration step_down_limit = kStopTransferTimeout();
    Duration drain_limit = kStopDrainTimeout();
    Duration snapshot_limit = kStopSnapshotTimeout();
    std::shared_ptr<WriteQueue> write_queue = nullptr;  // May be null.
    Duration queue_limit = kStopQueueTimeout();
    node::ArchiveTarget* archive = nullptr;  // It is null without -archive.
  };
  GracefulStop(Parts parts, Options options);

  // Call it once. `done` runs once, in a later task, with an error if the node should have left the
  // cluster and has not.
  void begin(std::function<void(Status)> done);
  // Whether a node that has closed should reopen: during the delay, and for queued writes.
  [[nodiscard]] bool needs_node() const { return is_delaying_ || awaits_queued_writes(); }

 private:
  using Step = void (GracefulStop::*)();
  // Counts the transactions that a step waits for.
  using Count = std::size_t (GracefulStop::*)(node::Node&) const;

  void flush_queue();
  void await_quiet(LogIndex last);
  void prepare_step_down();
  void finish_own_transactions();
  void await_transactions(Count count, Step then);
  void end_transaction_wait();
  [[nodiscard]] std::size_t count_with(Count count) const;
  [[nodiscard]] std::size_t lost_by_step_down(node::Node& node) const;
  [[nodiscard]] std::size_t lost_by_exit(node::Node& node) const;
  [[nodiscard]] bool is_worth_waiting(const node::Node& node, Duration age, Duration idle) const;
  [[nodiscard]] bool awaits_queued_writes() const;
  void step_down();
  void try_to_step_down();
  void await_leader();
  void empty_queue();
  void leave();
  void try_to_leave();
  void left(const Status& status);
  void drain();
  void await_forwarded();
  void drain_archive();
  void snapshot();
  void finish();
  std::function<void()> next(Duration limit, Step step);
  void go_on_when(std::function<bool()> condition);
  [[nodiscard]] bool over(std::uint64_t step) const { return step != step_; }

  const env::Clock& clock_;
  env::Turns& turns_;
  LogSink& log_;
  std::function<node::Node*()> node_;
  std::function<void(std::function<void()>)> drain_requests_;
  std::function<bool()> serves_peers_;
  Options options_;
  std::function<void(Status)> done_;
  std::function<void()> go_on_;  // Begins the next step.
  std::uint64_t step_ = 0;
  unsigned attempts_ = 0;  // To leave the cluster.
  bool is_delaying_ = false;
  bool is_past_queue_ = false;
  bool are_clients_drained_ = false;
  struct TransactionWait {
    TimePoint began{};
    Count count = nullptr;
    Step then = nullptr;
  } wait_;
  Duration waited_for_transactions_{};
  Status outcome_;
  node::Lifeline life_;
};

}  // namespace lockstep::api
