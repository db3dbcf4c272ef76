#include "node/read/read_pool.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kBatchReadsMax{"read_batch_size", 32};
// For fewer reads, a shared transaction costs more than it saves.
constexpr Tunable<std::size_t> kSharedTransactionReadsMin{"read_batch_shared_min", 3};
// This is enough for about 500 rows, and takes less than 0.1 ms. Short reads wait for all the
// attempts of a burst of long ones.
constexpr Tunable<std::uint64_t> kShortSteps{"read_fast_path_steps", 4'000};
// Steps do not bound the time of a read that waits for the disk or calls a slow function.
constexpr Tunable<Duration> kShortTimeLimit{"read_fast_path_timeout", milliseconds(10)};
constexpr Tunable<Duration> kLastWorkerTimeLimit{"read_last_worker_timeout", milliseconds(100)};
// A read may wait this long for the disk on average, because the CPUs then limit the rate. Overflow
// workers run while the excess is above a threshold. Its cap lets them stop within 160 cached
// reads.
constexpr Duration kDiskWaitAllowance = microseconds(50);
constexpr Duration kExcessDiskWaitToOverflow = milliseconds(8);
constexpr Duration kExcessDiskWaitMax = milliseconds(16);
// A longer db_timeout might overflow the clock.
constexpr Duration kTimeoutMax = std::chrono::hours(24 * 365);

}  // namespace

ReadPool::ReadPool(env::Env env, std::vector<std::unique_ptr<sql::Reader>> readers,
                   OpenReader open_reader, std::uint64_t queue_max,
                   std::function<void(Error)> failed)
    : env_(env),
      queue_max_(queue_max),
      failed_(std::move(failed)),
      open_reader_(std::move(open_reader)),
      regular_workers_(env.lanes.read_lanes()),
      short_workers_(regular_workers_ + env.lanes.overflow_read_lanes()),
      open_short_workers_(regular_workers_),
      watcher_(env, kShortTimeLimit(), [this] { watch(); }) {
  CHECK(readers.size() == regular_workers_ + env.lanes.long_read_lanes());
  for (unsigned i = 0; i < short_workers_; ++i)
    workers_.push_back(
        {{env::LaneKind::read, i}, i < regular_workers_ ? std::move(readers[i]) : nullptr});
  for (unsigned i = 0; i < env.lanes.long_read_lanes(); ++i)
    workers_.push_back({{env::LaneKind::long_read, i}, std::move(readers[regular_workers_ + i])});
}

void ReadPool::record_in(sql::StatementStatistics& statistics) {
  if (!statistics.is_enabled()) return;
  statistics_ = &statistics;
  for (Worker& worker : workers_) worker.samples = std::make_unique<sql::SampleBuffer>();
}

void ReadPool::query(std::string command, ReadTerms&& terms, LogIndex raft_index, AnswerFn&& done) {
  if (!terms.first && is_full()) return done(fail(Errc::busy, "too many reads are waiting"));
  submit(std::unique_ptr<Read>(
      new Read{std::move(command), std::move(terms), raft_index, std::move(done)}));
}

void ReadPool::classify(std::string command, std::shared_ptr<sql::Demand> demand,
                        ClassifiedFn done) {
  if (is_full()) return done(std::move(command), false);
  submit(std::unique_ptr<Read>(new Read{.command = std::move(command),
                                        .terms = {.demand = std::move(demand)},
                                        .classified = std::move(done)}));
}

bool ReadPool::is_full() const {
  return short_queue_.size() + long_queue_.size() >= queue_max_;
}

void ReadPool::submit(std::unique_ptr<Read> read) {
  read->id = ++last_id_;
  read->arrived = env_.clock.now();
  const auto place = read->terms.first ? short_queue_.begin() : short_queue_.end();
  short_queue_.insert(place, std::move(read));
  start_short_reads();
}

void ReadPool::start_short_reads() {
  const bool overflows = excess_disk_wait_ > kExcessDiskWaitToOverflow;
  const std::size_t count = overflows ? open_short_workers_ : regular_workers_;
  for (std::size_t i = 0; i < count && !short_queue_.empty(); ++i) {
    // Overflow workers come first, because a regular worker's job may run inline, and the event
    // loop would then wait for the disk too.
    Worker& worker = workers_[(regular_workers_ + i) % count];
    if (worker.batch) continue;
    // A fair share keeps one worker from taking all reads while another is idle.
    const std::size_t share = (short_queue_.size() + count - 1) / count;
    start(worker, short_queue_, short_queue_.begin(), std::min(share, kBatchReadsMax()),
          kShortTimeLimit());
  }
  if (overflows && !short_queue_.empty()) open_overflow_worker();
}

// After a failure the pool goes on with the workers that it has, and tries again when the disk is
// next found slow. If the failure is final, the next read meets it too.
void ReadPool::open_overflow_worker() {
  if (is_opening_ || is_retired_ || open_short_workers_ == short_workers_) return;
  is_opening_ = true;
  env_.lanes.run(
      workers_[open_short_workers_].lane,
      [this] {
        if (auto reader = open_reader_()) opened_ = std::move(*reader);
      },
      life_.guard([this] {
        is_opening_ = false;
        if (opened_ == nullptr) {
          excess_disk_wait_ = {};
          return;
        }
        if (is_retired_) opened_->retire();
        workers_[open_short_workers_++].reader = std::move(opened_);
        start_short_reads();
      }));
}

void ReadPool::note_disk_wait(Duration wait, std::size_t reads) {
  const Duration allowance = kDiskWaitAllowance * static_cast<Duration::rep>(reads);
  excess_disk_wait_ =
      std::clamp(excess_disk_wait_ + wait - allowance, Duration::zero(), kExcessDiskWaitMax);
}

void ReadPool::start_long_reads() {
  const auto pool = std::span(workers_).subspan(short_workers_);
  const auto is_unlimited = [](const Worker& worker) {
    return worker.batch && worker.batch->time_limit == Duration::max();
  };
  for (Worker& worker : pool) {
    if (worker.batch || long_queue_.empty()) continue;
    const bool is_last =
        pool.size() > 1 && std::ranges::count_if(pool, is_unlimited) + 1 >= std::ssize(pool);
    const auto next = std::ranges::find_if(long_queue_, [&](const auto& read) {
      return !is_held(*read) && (!is_last || !read->needs_unlimited_time);
    });
    if (next == long_queue_.end()) return;
    start(worker, long_queue_, next, 1, is_last ? kLastWorkerTimeLimit() : Duration::max());
  }
}

bool ReadPool::is_held(const Read& read) const {
  const auto& statement = read.terms.stream_read;
  return held_since_ && (!statement || statement->snapshot == nullptr);
}

void ReadPool::hold_long_reads(bool is_held) {
  const TimePoint now = env_.clock.now();
  const auto since = std::exchange(held_since_, is_held ? std::optional(now) : std::nullopt);
  CHECK(since.has_value() != is_held);
  if (!since) return;
  for (const auto& read : long_queue_)
    if (read->deadline != kNever) read->deadline += now - std::max(*since, read->arrived);
  start_long_reads();
}

std::optional<Duration> ReadPool::oldest_long_read() const {
  std::optional<Duration> oldest;
  for (const Worker& worker : workers_)
    if (worker.batch && worker.is_long())
      oldest = std::max(oldest, std::optional(env_.clock.now() - worker.batch->started));
  return oldest;
}

void ReadPool::start(Worker& worker, Queue& queue, const Queue::iterator& first, std::size_t count,
                     Duration time_limit) {
  const auto end = first + static_cast<std::ptrdiff_t>(count);
  worker.batch = std::make_shared<Batch>(
      Batch{{std::move_iterator(first), std::move_iterator(end)}, env_.clock.now(), time_limit});
  queue.erase(first, end);
  watcher_.start();
  env_.lanes.run(
      worker.lane,
      [reader = worker.reader.get(), batch = worker.batch, is_long = worker.is_long(),
       samples = worker.samples.get()] {
        const sql::SampleBuffer::Scope scope(samples);
        work(*reader, *batch, is_long);
      },
      life_.guard([this, &worker] { finish(worker); }));
}

// Runs on the worker, which also decodes the command because that may be large.
void ReadPool::work(sql::Reader& reader, Batch& batch, bool is_long) {
  const bool shares_transaction = batch.reads.size() >= kSharedTransactionReadsMin();
  if (shares_transaction) reader.begin_row();
  std::size_t position = 0;
  for (const auto& read : batch.reads) {
    read->result = run(reader, *read, is_long);
    // A read without a result is counted when it has restarted.
    if (!read->result) sql::SampleBuffer::restart_request();
    sql::SampleBuffer::resume_at(++position);
    if (read->result) {
      read->timed_out = {};
      continue;
    }
    // A read that waits to restart must not hold the beginning of its result.
    if (read->terms.stream) read->terms.stream->begin();
    if (read->deadline != kNever || read->classified) continue;
    const auto command = wire::decode_command(read->command);
    if (!command || command->db_timeout == Duration::zero()) continue;
    read->deadline = batch.started + std::min(command->db_timeout, kTimeoutMax);
    read->timed_out.statements.assign(command->statements.size(),
                                      sql::error_result(sql::kQueryTimeout, true));
  }
  if (shares_transaction) batch.end = reader.end_row();
}

Result<sql::CommandResult> ReadPool::run(sql::Reader& reader, Read& read, bool is_long) {
  sql::ResultStream* const stream = read.terms.stream.get();
  const sql::Asker asker{.demand = read.terms.demand.get(),
                         .stream = stream != nullptr && stream->takes_parts() ? stream : nullptr,
                         .trial_steps = is_long || read.terms.first ? 0 : kShortSteps(),
                         .stream_read = read.terms.stream_read.get()};
  if (read.classified) {
    TRY_ASSIGN(read.is_read_only, reader.is_read_only(read.command, asker));
    return {};
  }
  auto result = reader.query(read.command, asker);
  if (!result || stream == nullptr) return result;
  if (asker.stream_read == nullptr)
    stream->offer_rest(*result);
  else if (asker.stream_read->outcome)
    stream->offer_outcome(*asker.stream_read->outcome);
  return result;
}

void ReadPool::finish(Worker& worker) {
  const auto batch = std::move(worker.batch);
  if (worker.samples) statistics_->add_reads(*worker.samples, env_.clock.now() - batch->started);
  if (!batch->end) return failed_(batch->end.error());
  if (!worker.is_long()) note_disk_wait(env_.lanes.disk_wait(worker.lane), batch->reads.size());
  for (auto& read : batch->reads) {
    if (read->result || read->result.error().code == Errc::out_of_service) continue;
    const Errc code = read->result.error().code;
    if (code != Errc::not_short && code != Errc::preempted) return failed_(read->result.error());
    if (!read->is_cancelled) restart(std::move(read), worker.is_long());
  }
  start_short_reads();
  if (!long_queue_.empty()) start_long_reads();
  for (auto& read : batch->reads)
    if (read) answer(*std::exchange(read, nullptr));
}

void ReadPool::restart(std::unique_ptr<Read> read, bool was_long) {
  if (read->terms.first) return short_queue_.push_front(std::move(read));
  read->needs_unlimited_time = was_long;
  const auto place = std::ranges::upper_bound(long_queue_, read->id, {}, &Read::id);
  long_queue_.insert(place, std::move(read));
}

void ReadPool::answer(Read& read) {
  Result<sql::CommandResult>& result = read.result;
  if (read.is_cancelled) result = fail(Errc::invalid, "the read was cancelled by an operator");
  if (read.classified)
    return read.classified(std::move(read.command), result ? Result<bool>(read.is_read_only)
                                                           : std::unexpected(result.error()));
  if (!result) return read.done(std::unexpected(result.error()));
  read.done(Result<Answer>(std::in_place, std::move(*result), read.raft_index));
}

void ReadPool::watch() {
  drop_unwanted();
  const TimePoint now = env_.clock.now();
  if (std::ranges::count(workers_, nullptr, &Worker::batch) == std::ssize(workers_))
    watcher_.stop();
  for (const Worker& worker : workers_) {
    if (!worker.batch) continue;
    worker.reader->tell_time(now);
    if (now - worker.batch->started >= worker.batch->time_limit) worker.reader->put_off();
    // The first interrupt has no effect if the query had not begun.
    if (worker.batch->reads.front()->is_cancelled) interrupt(worker);
  }
}

void ReadPool::drop_unwanted() {
  std::vector<std::unique_ptr<Read>> unwanted;
  for (auto& read : long_queue_) {
    if (read->terms.demand && read->terms.demand->has_ended()) {
      constexpr char kUnwanted[] =
          "query cancelled: the client disconnected, or the request was evicted under load";
      read->result = sql::whole_error(kUnwanted);
      if (read->classified) read->result = fail(Errc::out_of_service, kUnwanted);
    } else if (read->is_cancelled || (read->deadline <= env_.clock.now() && !is_held(*read))) {
      read->result = std::move(read->timed_out);
    } else {
      continue;
    }
    unwanted.push_back(std::move(read));
  }
  std::erase(long_queue_, nullptr);
  for (const auto& read : unwanted) answer(*read);
}

// A long read may be waiting for its client, and then only its stream can wake it.
void ReadPool::interrupt(const Worker& worker) {
  worker.reader->interrupt();
  if (const auto& stream = worker.batch->reads.front()->terms.stream; stream && worker.is_long())
    stream->end();
}

void ReadPool::interrupt(Duration age) {
  for (const Worker& worker : workers_)
    if (worker.batch && env_.clock.now() - worker.batch->started >= age) interrupt(worker);
}

void ReadPool::retire() {
  is_retired_ = true;
  for (const Worker& worker : workers_)
    if (worker.reader) worker.reader->retire();
  interrupt(Duration::zero());
}

std::vector<RequestStatus> ReadPool::slow_reads() const {
  constexpr std::size_t kListedMax = 1000;
  std::vector<RequestStatus> all;
  const auto add = [&](const Read& read, bool is_running) {
    if (all.size() >= kListedMax) return;
    const std::string_view sql = wire::first_sql_of(read.command);
    all.push_back({.id = read.id,
                   .is_running = is_running,
                   .age = env_.clock.now() - read.arrived,
                   .sql = std::string(sql.substr(0, RequestStatus::kSqlBytesMax))});
  };
  for (const Worker& worker : workers_)
    if (worker.is_long() && worker.batch) add(*worker.batch->reads.front(), true);
  for (const auto& read : long_queue_) add(*read, false);
  return all;
}

bool ReadPool::cancel(std::uint64_t id) {
  for (const Worker& worker : workers_) {
    if (!worker.is_long() || !worker.batch || worker.batch->reads.front()->id != id) continue;
    worker.batch->reads.front()->is_cancelled = true;
    interrupt(worker);
    return true;
  }
  const auto found = std::ranges::find(long_queue_, id, &Read::id);
  if (found == long_queue_.end()) return false;
  (*found)->is_cancelled = true;
  drop_unwanted();
  return true;
}

}  // namespace lockstep::node
