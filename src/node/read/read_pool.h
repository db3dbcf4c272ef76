// ReadPool: runs read-only commands on the read lanes, each of which owns one reading connection. A
// lane takes several queued reads per job, so that a busy node pays one hand-over for many.
//
// So many lanes work at once as the machine has cores for. A read that takes long no longer counts
// among them, and reads that it would have kept waiting in its job go back to the queue: another
// lane, kept in reserve maybe, takes its place. But long reads never take the last lanes: those
// that are too many are put off, and begin anew when one of the others has ended. So they wait for
// each other, and nobody else waits for them. Those whose answers go out while they are made wait
// for their clients, too; they leave some of the lanes for long reads to others. One that has had
// its seat for a while when another wants it is parked: a spare lane takes its place in the
// pool. And the newest long read gives way to one that has had far less time, so that a read of a
// tenth of a second does not wait for those of minutes.
//
// To find out by the clock that a read is long takes a lane 10 ms, and behind fifty of them a short
// one would wait for a quarter of a second. So while long reads are about, each new one is first
// put on trial (sql::Asker), and if it is not short begins anew in a second queue, which leaves a
// lane to the first.
//
// A read with a db_timeout is ended within 20 ms of it, and so is one whose client has gone.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/read_terms.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "sql/database.h"
#include "sql/util/lane_locks.h"

namespace lockstep::node {

class ReadPool {
 public:
  struct Options {
    unsigned at_once = 1;         // lanes that work at once, long reads not counted; at least 1
    std::uint64_t queue_max = 0;  // reads that wait
    // A reader for a spare lane, called on that lane.
    std::function<Result<std::unique_ptr<sql::Reader>>()> open_spare = {};
  };
  // A reader for each of the first read lanes; the others are spare.
  // `failed`: a read found the disk broken or the database damaged; final.
  ReadPool(env::Env env, std::vector<std::unique_ptr<sql::Reader>> readers, Options options,
           std::function<void(Error)> failed);

  // Runs the command on some lane; Errc::busy if the queue is full. `raft_index`: of the answer.
  // After a failure `done` is dropped.
  void query(std::string command, ReadTerms&& terms, LogIndex raft_index, AnswerFn&& done);
  // If the queue is full it is "not read-only", and goes the way of a write, which has its own
  // bound.
  void classify(std::string command, std::shared_ptr<sql::Demand> demand, ClassifiedFn done);
  // Runs what reads nothing, beside the reads; whatever waits already. It cannot be put off, so
  // some lanes are never given to it.
  void run(std::move_only_function<void()> work, std::move_only_function<void()> done);
  // Ends the queries of jobs that have been running for `age` or longer.
  void interrupt(Duration age);
  // See Node::slow_reads() and Node::cancel_read().
  [[nodiscard]] std::vector<RequestStatus> slow_reads() const;
  bool cancel(std::uint64_t id);
  // Ends all queries for good, those to come as well.
  void retire();

 private:
  struct Query {
    std::string command;
    ReadTerms terms;
    LogIndex raft_index;
    AnswerFn done;
    std::optional<Result<sql::CommandResult>> result{};  // of its last run
    TimePoint deadline = kNever;    // by its db_timeout, once it has to run again
    sql::CommandResult too_late{};  // its answer from then on
    // In the place of `done`: it is only prepared.
    ClassifiedFn classified = nullptr;
    bool read_only = false;
  };
  struct Aside {
    std::move_only_function<void()> work;
    std::move_only_function<void()> done;
  };
  struct Job {
    std::variant<Query, Aside> task;
    // For an answer so long that the lane waits for its client.
    enum class Seat : unsigned char { none, wanted, held } seat = Seat::none;
    bool tried_again = false;
    std::uint64_t number = 0;  // of a query, in the order of their coming
    Duration ran{};            // its longest run so far
    TimePoint arrived{};
    bool is_cancelled = false;
  };
  using Jobs = std::deque<std::unique_ptr<Job>>;
  // What a lane was given. The turns may take back what it has not begun.
  struct Batch {
    explicit Batch(std::vector<std::unique_ptr<Job>> all)
        : jobs(std::move(all)), row(jobs.size()) {}
    std::vector<std::unique_ptr<Job>> jobs;
    sql::JobRow row;
    TimePoint since{};
    bool on_trial = false;
    Status end;  // of its read transaction
  };
  // Where a lane's jobs come from. What was put off is a long read from the start.
  enum class Source : unsigned char { queue, lengthy, put_off, asides };
  struct Lane {
    unsigned number = 0;
    std::unique_ptr<sql::Reader> reader;
    std::shared_ptr<Batch> batch;  // under way
    Source source = Source::queue;
  };

  // A job that has taken this long is a long read's. So often a read looks at its db_timeout, too.
  static constexpr Duration kLongJob = milliseconds(10);

  [[nodiscard]] bool is_full() const;
  void pump();
  void pump_asides();
  void pump_lengthy();
  void pump_queue();
  void pump_long();
  [[nodiscard]] bool is_long(const Lane& lane) const;
  [[nodiscard]] std::size_t long_ones() const;
  // Lanes with jobs from there that are not long ones.
  [[nodiscard]] std::size_t working(Source source) const;
  // On a lane that is idle, `count` jobs of `from`, beginning with `first`.
  void start(Source source, Jobs& from, Jobs::iterator first, std::size_t count);
  static void work(sql::Reader& reader, Batch& batch, sql::Seats& seats);
  static Result<sql::CommandResult> ask(sql::Reader& reader, Query& query, const sql::Asker& asker);
  static void set_deadline(Query& query, TimePoint began);
  void finish(unsigned number);
  std::shared_ptr<Batch> release(unsigned number);
  static void answer(Job& job);
  bool queue_again(std::unique_ptr<Job>& job, Errc why, bool on_trial);
  Jobs::iterator next_put_off();

  // read_pool_watch.cc
  void watch();
  void take_back(Lane& lane);
  void put_off_newest(std::size_t count);
  void rotate();
  Lane* lane_to_park();
  void open_spare();
  void park(Lane spare);
  void close(Lane lane);
  void dismiss(unsigned number);
  static void end_stream(const Lane& lane);
  void drop_unwanted();
  [[nodiscard]] Job* slow_read_of(const Lane& lane) const;

  env::Env env_;
  const Options options_;
  std::vector<Lane> lanes_;
  std::size_t idle_;                   // of these
  const std::size_t long_max_;         // lanes that long reads may have
  std::shared_ptr<sql::Seats> seats_;  // of those, for reads whose clients take their time
  std::function<void(Error)> failed_;
  std::vector<Lane> parked_;      // each with a job
  std::vector<unsigned> spares_;  // numbers of lanes without a reader
  bool opening_ = false;          // one of those
  bool retired_ = false;
  Jobs queue_;
  std::uint64_t asked_ = 0;
  Jobs lengthy_;  // by number
  Jobs asides_;
  Jobs put_off_;  // while long_max_ others run
  TimePoint trials_until_ = TimePoint::min();
  TimePoint lengthy_moved_{};  // one was begun, or none was waiting
  bool newest_next_ = false;   // of the lengthy ones
  bool in_burst_ = false;      // most reads of the last job on trial were not short
  bool newest_trial_next_ = false;
  Ticker watcher_;  // while a lane works
  Lifeline life_;
};

}  // namespace lockstep::node
