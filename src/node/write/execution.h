// Drives the leader's executor (sql/executor.h): opens and discards it, runs one batch of writes at
// a time on its worker, enforces time limits, and proposes the entries that it seals. The next
// batch runs while earlier ones replicate. Event-loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/instruments.h"
#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/write/write.h"
#include "sql/database.h"
#include "sql/statistics/writer_account.h"
#include "wire/attempt.h"

namespace lockstep::node {

// A longer result is left out of its receipt. This must not exceed the limit of the format.
inline constexpr Tunable<std::size_t> kReceiptResultMax{"receipt_result_bytes_max",
                                                        wire::kReceiptResultBytesMax};

class Execution {
 public:
  // Each write of a batch comes back through exactly one of the first three functions.
  struct Listener {
    // The entry at `at` commits these writes, with these results.
    std::function<void(raft::Position at, std::vector<Write>, std::vector<sql::CommandResult>)>
        proposed;
    // These writes have had no effect. Those without a `stop` should run again.
    std::function<void(std::vector<Write>)> returned;
    std::function<void(Write)> released;  // This hold has ended with a rollback.
    std::function<void()> ready;          // is_ready() may have become true.
    std::function<void(Error)> failed;    // Final.
    // Whether a step of an upload has been queued for at least this long.
    std::function<bool(Duration)> upload_waits;
  };

  // A write that runs for longer than `time_limit` is rolled back; zero: never.
  Execution(env::Env env, Duration time_limit, Consensus& consensus, sql::Database& database,
            Listener listener);

  // Call this before the first write. `statistics` outlives the Execution.
  void record_in(sql::StatementStatistics& statistics) { account_.record_in(statistics); }

  [[nodiscard]] bool is_ready() const;
  // Precondition: is_ready(), and the commands are stamped. `writes` may be empty. See
  // sql::Executor::reserve_keys().
  void run(std::vector<Write> writes, const wire::Room& room, sql::GeneratedKeys reserved);
  // Gives the executor to the stream that `write` stands for. Precondition: is_ready().
  void hold(Write write, const wire::Room& room);
  // Runs a job of that stream, whose Write has this id. If the hold is lost, `done` is dropped and
  // the Write comes back with the reason.
  using ProgressFn = std::move_only_function<void(sql::StreamProgress)>;
  void run_held(std::uint64_t id, std::shared_ptr<sql::StreamWork> work, ProgressFn done);
  // See sql::Executor::close_stream().
  void close_stream(sql::StreamId stream);
  [[nodiscard]] bool is_held() const { return state_ == State::open && batch_ && batch_->held; }
  // The Write of the stream that holds the executor. Precondition: is_held().
  [[nodiscard]] const Write& holder() const { return batch_->writes.front(); }
  // The log needs an entry even if no write comes: to end an abandoned run, to convert a
  // database of release 0.1.0, to rebuild indexes that another version of SQLite has written, or to
  // start the change log.
  [[nodiscard]] bool owes_entry() const { return owes_entry_; }
  // Whether reads could use a stale index that this leader is about to rebuild.
  [[nodiscard]] bool is_refreshing() const;
  [[nodiscard]] bool is_running() const { return batch_.has_value(); }
  // Whether it is deleting the temporary file of a large write, which can take many seconds.
  [[nodiscard]] bool is_releasing() const { return holds_run_ && is_busy_ && !batch_; }
  // Whether the executor has part of an upload, which would be lost with it.
  [[nodiscard]] bool holds_uploads() const { return holds_uploads_ && upload_ager_.running(); }
  // The number of pages that proposed entries will still write.
  [[nodiscard]] std::uint64_t unapplied_pages() const { return unapplied_pages_; }

  void applied(raft::Position at);
  // Does what has become possible, as after an apply job.
  void poke();
  void leadership_lost();
  // Stops the running write for good, so that its worker can be joined.
  void shut_down();

  void list(std::vector<RequestStatus>& out) const;
  // Returns false if the running batch has no such write.
  bool cancel(std::uint64_t id, Error why);
  // For how long the executor has failed to react to a request to stop.
  [[nodiscard]] Duration stuck_for() const;

 private:
  enum class State : std::uint8_t {
    closed,
    opening,
    open,
    discarded,  // The executor is to be destroyed.
    shut_down,
  };
  struct HeldJob {
    std::shared_ptr<sql::StreamWork> work;
    ProgressFn done;
  };
  struct Held {
    wire::Room room;
    std::deque<HeldJob> jobs = {};
  };
  struct HeldStep {
    Result<sql::StreamProgress> progress;
    Result<sql::SealedEntry> sealed = {};
  };
  struct Batch {
    std::vector<Write> writes;
    std::deque<sql::Demand> demands = {};
    std::vector<sql::WriteRequest> requests = {};
    std::optional<sql::ExecutedBatch> executed = {};
    LogIndex first = {};  // The index that its first entry was expected to get.
    TimePoint started = {};
    std::size_t position = 0;  // As last seen, and since when.
    TimePoint position_since = {};
    std::optional<TimePoint> stopped_at = {};
    std::optional<Held> held = {};  // Until the stream's transaction commits.
  };
  struct Unapplied {
    LogIndex index;
    std::uint64_t bytes = 0;
    std::uint64_t pages = 0;
  };
  struct Step;

  template <class Work, class Done>
  void start_job(Work work, Done done);
  void become(State next);
  [[nodiscard]] bool is_discarded() const { return state_ >= State::discarded; }
  [[nodiscard]] bool has_room() const;
  [[nodiscard]] bool may_open() const;
  void open();
  void on_executed(Step step);
  void on_sealed(Result<sql::SealedEntry> sealed, LogIndex expected);
  void add_receipts(std::string& entry) const;
  void hand_over(raft::Position at);
  void give_back(std::size_t first, const std::optional<Error>& error);
  void discard(const Error& error);
  void age_uploads();
  void watch();
  void stop(std::size_t position, Error why);
  // execution_hold.cc
  void continue_hold();
  void on_held_step(HeldStep step, ProgressFn done);
  void end_hold();
  void close_streams();

  env::Env env_;
  const Duration time_limit_;
  Consensus& consensus_;
  sql::Database& database_;
  Listener listener_;
  // The worker sets and resets the pointer, in jobs during which the state is not `open`.
  std::unique_ptr<sql::Executor> executor_;
  State state_ = State::closed;
  bool is_busy_ = false;  // A job is on the worker.
  bool owes_entry_ = false;
  bool holds_run_ = false;      // The executor may keep a large temporary file.
  bool owes_aging_ = false;     // See sql::Executor::age_uploads().
  bool holds_uploads_ = false;  // After the last batch.
  Term applied_term_;
  std::optional<Batch> batch_;
  std::deque<Unapplied> unapplied_;
  std::uint64_t unapplied_bytes_ = 0;
  std::uint64_t unapplied_pages_ = 0;
  std::vector<sql::StreamId> closed_streams_;  // The executor has not been told yet.
  sql::WriterAccount account_{env_.clock};
  Ticker watcher_;
  Ticker upload_ager_;  // While the executor holds uploads.
  Lifeline life_;
};

template <class Work, class Done>
void Execution::start_job(Work work, Done done) {
  CHECK(!std::exchange(is_busy_, true));
  auto recorded = [work = std::move(work), samples = account_.begin_job(is_held())]() mutable {
    const sql::SampleBuffer::Scope scope(samples);
    return work();
  };
  env::run_on(env_.lanes, {env::LaneKind::execute, 0}, std::move(recorded),
              life_.guard([this, done = std::move(done)](auto value) mutable {
                is_busy_ = false;
                account_.end_job();
                done(std::move(value));
                poke();
              }));
}

// What /status shows of a write.
RequestStatus status_of(const Write& write, TimePoint now, bool is_running);

}  // namespace lockstep::node
