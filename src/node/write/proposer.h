// Proposer: queues client writes, has them executed in batches, and answers each once its fate is
// certain: applied, or certainly not; else, when time is up, "may or may not".
//
// A batch starts when the executor is idle and the log is too, or many writes wait. All writes that
// arrived meanwhile share one entry. Its results are then pending at that entry's position. If the
// entry applied at that index has the same term, they are released; if not, the writes can never
// take effect.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/request_seeds.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/consensus/consensus.h"
#include "node/write/backlog.h"
#include "node/write/execution.h"
#include "wire/command.h"

namespace lockstep::node {

class Proposer {
 public:
  struct Options {
    std::uint64_t pending_bytes_max = 0;  // see Backlog
    std::uint64_t batch_bytes_max = 0;
    std::uint64_t batch_entries_max = 0;
    Duration apply_timeout{};
    // After losing leadership, how long an undecided write may wait for the next leader to settle
    // it.
    Duration settle_timeout{};
    Duration write_timeout{};  // see NodeOptions
    WriteObserver observer = {};
    std::shared_ptr<sql::Demand> restore = {};  // See NodeOptions::restore.
  };
  struct Listener {
    // What a batch may take of the disk, behind entries that will write so many pages.
    std::function<wire::Room(std::uint64_t)> room;
    std::function<void(Error)> failed;                  // final
    std::function<sql::GeneratedKeys()> reserved_keys;  // See sql::Executor::reserve_keys().
  };

  Proposer(env::Env env, Options options, RequestSeeds seeds, Consensus& consensus,
           sql::Database& database, Listener listener);

  // `command` is a writer's command; it is stamped here. See Node::write.
  void write(std::string command, AnswerFn done, std::shared_ptr<sql::Demand> client = nullptr,
             std::optional<wire::AttemptId> attempt = {});
  // Queues an autocommit statement of a stream. After success its outcome is in `stream`. With the
  // error sql::kNeedsHold it has had no effect.
  void write_statement(std::string_view command, std::shared_ptr<StreamWrite> stream, AnswerFn done,
                       std::shared_ptr<sql::Demand> client);
  [[nodiscard]] std::size_t waiting_statements() const;
  // Queues a stream for the executor, behind the waiting writes, and returns the id of its Write.
  // `label` is a command that shows what it is doing. `done` gets the outcome of its commit, or
  // success after its rollback, or why it has lost the executor. If it `goes_first`, it passes
  // everything that waits.
  std::uint64_t acquire(std::string label, std::shared_ptr<WriterHold> hold, AnswerFn done,
                        bool goes_first);
  // The stamp for a statement of the stream that holds the executor.
  wire::Stamp next_stamp();
  // Has an empty entry applied, without waiting for a stream. Errors as for write().
  void order_read(AnswerFn done);
  // Likewise, but without waiting for anything.
  void append_empty(AnswerFn done);
  // While a new leader collects the open transactions, writes are taken and wait.
  void await_takeover(bool awaits);
  [[nodiscard]] bool has_waiting() const { return !queue_.empty(); }
  // Why no write is taken for now (Errc::no_space or busy); nullopt: they are taken again. Those
  // that have been executed go on.
  void close(std::optional<Error> reason);
  // While paused, writes are taken and wait.
  void pause(bool is_paused);
  // Something other than a write was appended (a membership change): answered like a write.
  void follow(raft::Position at, AnswerFn done);
  // Waits until the entry at `at` is applied, and calls `done` at once if it is. Errors as for
  // write(). Precondition: this node leads in that entry's term.
  void await_entry(raft::Position at, AnswerFn done);
  // Appends entries that do nothing.
  void pad_log(std::uint64_t entries);

  void disk_idle() { flush(); }
  void leadership_lost();
  // The entry at `at` was applied.
  void applied(raft::Position at);

  [[nodiscard]] Execution& execution() { return execution_; }
  [[nodiscard]] bool is_refreshing() const { return !closed_ && execution_.is_refreshing(); }
  [[nodiscard]] bool awaits_restore() const {
    return options_.restore && !options_.restore->has_ended();
  }
  // See Node::writes() and Node::cancel_write().
  [[nodiscard]] std::vector<RequestStatus> writes() const;
  bool cancel(std::uint64_t id) { return stop(id, write_cancelled()); }
  bool stop(std::uint64_t id, Error why);
  // How far the newest stamp is ahead of the wall clock, which has been set back; zero if it is
  // not.
  [[nodiscard]] Duration stamps_ahead() const;
  // Ids given by this proposer are below it; the node uses others for its own requests.
  static constexpr raft::RequestId kIdLimit = raft::RequestId{1} << 62;
  // See Node::discard().
  void discard(sql::CommandResult result);

 private:
  struct Pending {
    LogIndex index;
    Term term;
    TimePoint deadline;
    std::uint64_t bytes = 0;
    AnswerFn done;
    sql::CommandResult result = {};
  };

  Execution::Listener execution_listener();
  void enqueue(Write write);
  void let_single_writes_pass();
  [[nodiscard]] bool upload_waits(Duration at_least) const {
    const auto matches = [since = env_.clock.now() - at_least](const Write& write) {
      return write.arrived <= since && wire::is_of_kind(write.command, wire::CommandKind::stage);
    };
    return std::ranges::any_of(queue_, matches) || backlog_.holds_any(matches);
  }
  void advance_stamp();
  void ended(std::uint64_t bytes);
  [[nodiscard]] bool can_start() const;
  void flush();
  void start_batch();
  [[nodiscard]] std::optional<Error> lacks_room_to_convert(const wire::Room& room) const;
  void schedule_flush();
  void gather(unsigned turns_left);
  void on_proposed(raft::Position at, std::vector<Write> writes,
                   std::vector<sql::CommandResult> results);
  void on_returned(std::vector<Write> writes);
  void fail_stopped();
  void fail_waiting(const Error& error);
  void add(Pending pending);
  void settle(Pending pending, raft::Position applied);
  void sweep();
  void sweep_queue();

  env::Env env_;
  const Options options_;
  RequestSeeds seeds_;
  Consensus& consensus_;
  const sql::Database& database_;
  const Listener listener_;
  std::optional<Error> closed_;
  bool is_paused_ = false;
  bool awaits_takeover_ = false;
  bool follows_hold_ = false;  // A stream was the last to get the executor.
  std::deque<Write> queue_;
  std::deque<Pending> pending_;  // by index
  Backlog backlog_;
  Execution execution_;
  std::uint64_t last_id_ = 0;
  WallTime last_stamp_;
  wire::Room held_room_;               // Of the stream that holds the executor.
  sql::GeneratedKeys batch_reserved_;  // For the observer: what was reserved for the last batch.
  raft::Position applied_ = {};
  TimePoint moved_at_{};  // the queue last had a good reason to wait
  bool flush_scheduled_ = false;
  Ticker sweeper_;  // while something is queued, pending or owed
  Lifeline life_;
};

}  // namespace lockstep::node
