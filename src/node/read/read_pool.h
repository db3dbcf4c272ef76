// ReadPool runs read-only commands on two fixed pools of workers, each with its own connection.
//
// Every read starts in the short pool, in a batch that shares one read transaction. A read that
// exceeds the budget of that pool (sql::Asker::trial_steps), or is still running after 10 ms,
// restarts in the long pool. That pool serves its queue in order of arrival, at a low priority.
// Its last idle worker gives each read only 100 ms, so a read of a few milliseconds does not wait
// for reads that take minutes.
//
// The short pool has one worker for each CPU. While its reads wait for the disk, it also uses
// overflow workers, so that the waits overlap. Cached reads are faster in batches on few workers.
//
// A read ends within 20 ms of its db_timeout, or of its client's disconnect. Event loop only.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/read_terms.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "sql/database.h"
#include "sql/statistics/statistics.h"

namespace lockstep::node {

class ReadPool {
 public:
  using OpenReader = std::function<Result<std::unique_ptr<sql::Reader>>()>;

  // `readers` has one for each read lane, and then one for each long_read lane. An overflow worker
  // calls `open_reader` when it is first needed. At most `queue_max` reads wait. `failed` reports a
  // broken disk or a damaged database, which is final.
  ReadPool(env::Env env, std::vector<std::unique_ptr<sql::Reader>> readers, OpenReader open_reader,
           std::uint64_t queue_max, std::function<void(Error)> failed);

  // Fails with Errc::busy if the queues are full. The result carries `raft_index`. After a final
  // failure `done` is dropped.
  void query(std::string command, ReadTerms&& terms, LogIndex raft_index, AnswerFn&& done);
  // If the queues are full, the command counts as a write, for which there is another bound.
  void classify(std::string command, std::shared_ptr<sql::Demand> demand, ClassifiedFn done);
  // Ends the queries that have been running for `age` or longer.
  void interrupt(Duration age);
  // While held, the long pool starts only statements of open read transactions, so that the WAL can
  // restart (node/snapshot/wal_drain.h). The wait does not count towards a db_timeout.
  void hold_long_reads(bool is_held);
  // The time for which it has been running.
  [[nodiscard]] std::optional<Duration> oldest_long_read() const;
  // See Node::slow_reads() and Node::cancel_read().
  [[nodiscard]] std::vector<RequestStatus> slow_reads() const;
  bool cancel(std::uint64_t id);
  // Ends all running queries, and all later ones.
  void retire();
  // Call this before the first query. `statistics` outlives the pool.
  void record_in(sql::StatementStatistics& statistics);

 private:
  struct Read {
    std::string command;
    ReadTerms terms;
    LogIndex raft_index{};
    AnswerFn done = nullptr;
    ClassifiedFn classified = nullptr;  // Replaces `done` if the command is only prepared.
    std::uint64_t id = 0;               // Increases in order of arrival.
    TimePoint arrived{};
    bool is_cancelled = false;
    bool needs_unlimited_time = false;
    // The worker sets the rest.
    Result<sql::CommandResult> result{};
    bool is_read_only = false;
    TimePoint deadline = kNever;     // The end of its db_timeout, while it waits to restart.
    sql::CommandResult timed_out{};  // Its result after that deadline.
  };
  using Queue = std::deque<std::unique_ptr<Read>>;
  struct Batch {
    std::vector<std::unique_ptr<Read>> reads;
    TimePoint started{};
    Duration time_limit{};
    Status end{};  // The outcome of ending the shared read transaction.
  };
  struct Worker {
    env::LaneId lane;
    std::unique_ptr<sql::Reader> reader;                   // Null until an overflow worker opens.
    std::shared_ptr<Batch> batch = nullptr;                // Null while it is idle.
    std::unique_ptr<sql::SampleBuffer> samples = nullptr;  // Null without statistics.
    [[nodiscard]] bool is_long() const { return lane.kind == env::LaneKind::long_read; }
  };

  [[nodiscard]] bool is_full() const;
  [[nodiscard]] bool is_held(const Read& read) const;
  void submit(std::unique_ptr<Read> read);
  void start_short_reads();
  void open_overflow_worker();
  void note_disk_wait(Duration wait, std::size_t reads);
  void start_long_reads();
  void start(Worker& worker, Queue& queue, const Queue::iterator& first, std::size_t count,
             Duration time_limit);
  static void work(sql::Reader& reader, Batch& batch, bool is_long);
  static Result<sql::CommandResult> run(sql::Reader& reader, Read& read, bool is_long);
  void finish(Worker& worker);
  void restart(std::unique_ptr<Read> read, bool was_long);
  static void answer(Read& read);
  static void interrupt(const Worker& worker);
  void watch();
  void drop_unwanted();

  env::Env env_;
  const std::uint64_t queue_max_;
  std::function<void(Error)> failed_;
  const OpenReader open_reader_;
  const std::size_t regular_workers_;
  const std::size_t short_workers_;  // The regular ones and the overflow workers.
  std::vector<Worker> workers_;      // Regular workers, overflow workers, and the long pool.
  std::size_t open_short_workers_;   // So many at the front of `workers_` have a reader.
  bool is_opening_ = false;
  std::unique_ptr<sql::Reader> opened_;  // Belongs to the opening worker until its job is done.
  bool is_retired_ = false;
  // By how much recent short reads have waited longer for the disk than their allowance.
  Duration excess_disk_wait_{};
  Queue short_queue_;
  Queue long_queue_;
  std::optional<TimePoint> held_since_;
  std::uint64_t last_id_ = 0;
  sql::StatementStatistics* statistics_ = nullptr;
  Ticker watcher_;  // Runs while a worker is busy.
  Lifeline life_;
};

}  // namespace lockstep::node
