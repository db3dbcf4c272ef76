#include "node/read/read_pool.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"

namespace lockstep::node {
namespace {

constexpr std::size_t kReadsPerJobMax = 32;
// Enough for a few hundred rows: a tenth of a millisecond or so.
constexpr std::uint64_t kTrialSteps = 3'000;
// Lengthy reads that got no lane for so long may take the last one.
constexpr Duration kLengthyPatience = milliseconds(50);
// A longer db_timeout is as good, and might not fit.
constexpr Duration kTimeoutMax = std::chrono::hours(24 * 365);
// For fewer reads a transaction that they share costs more than it saves.
constexpr std::size_t kRowMin = 3;

// Those that long reads leave are as many as may work at once; but one is theirs in any case.
std::size_t lanes_for_long(std::size_t lanes, unsigned at_once) {
  return lanes > at_once ? lanes - at_once : 1;
}

// Of those. A slow client has its seat for as long as it takes anything.
std::size_t seats_among(std::size_t lanes_for_long) {
  return std::max<std::size_t>(lanes_for_long * 2 / 3, 1);
}

}  // namespace

ReadPool::ReadPool(env::Env env, std::vector<std::unique_ptr<sql::Reader>> readers, Options options,
                   std::function<void(Error)> failed)
    : env_(env),
      options_(options),
      idle_(readers.size()),
      long_max_(lanes_for_long(readers.size(), options.at_once)),
      seats_(std::make_shared<sql::Seats>(seats_among(long_max_))),
      failed_(std::move(failed)),
      watcher_(env, kLongJob, [this] { watch(); }) {
  CHECK(!readers.empty());
  CHECK(options_.at_once > 0);
  for (auto& reader : readers)
    lanes_.push_back({.number = static_cast<unsigned>(lanes_.size()),
                      .reader = std::move(reader),
                      .batch = nullptr});
  for (unsigned end = env.lanes.read_lanes(); end > lanes_.size(); --end)
    spares_.push_back(end - 1);
  CHECK(spares_.empty() || options_.open_spare);
}

void ReadPool::query(std::string command, ReadTerms&& terms, LogIndex raft_index, AnswerFn&& done) {
  const bool first = terms.first;
  if (!first && is_full()) return done(fail(Errc::busy, "too many reads are waiting"));
  auto job = std::make_unique<Job>(
      Query{std::move(command), std::move(terms), raft_index, std::move(done)});
  job->number = ++asked_;
  job->arrived = env_.clock.now();
  first ? queue_.push_front(std::move(job)) : queue_.push_back(std::move(job));
  pump();
}

void ReadPool::classify(std::string command, std::shared_ptr<sql::Demand> demand,
                        ClassifiedFn done) {
  if (is_full()) return done(std::move(command), false);
  auto job = std::make_unique<Job>(Query{.command = std::move(command),
                                         .terms = {.demand = std::move(demand)},
                                         .raft_index = {},
                                         .done = nullptr,
                                         .classified = std::move(done)});
  job->number = ++asked_;
  job->arrived = env_.clock.now();
  queue_.push_back(std::move(job));
  pump();
}

void ReadPool::run(std::move_only_function<void()> work, std::move_only_function<void()> done) {
  asides_.push_back(std::make_unique<Job>(Aside{std::move(work), std::move(done)}));
  pump();
}

bool ReadPool::is_full() const {
  return queue_.size() + lengthy_.size() + put_off_.size() >= options_.queue_max;
}

bool ReadPool::is_long(const Lane& lane) const {
  return lane.batch &&
         (lane.source == Source::put_off || env_.clock.now() - lane.batch->since >= kLongJob);
}

std::size_t ReadPool::long_ones() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(lanes_, [this](const Lane& lane) { return is_long(lane); }));
}

std::size_t ReadPool::working(Source source) const {
  return static_cast<std::size_t>(std::ranges::count_if(lanes_, [&](const Lane& lane) {
    return lane.batch && lane.source == source && !is_long(lane);
  }));
}

void ReadPool::pump() {
  if (!asides_.empty()) pump_asides();
  if (!lengthy_.empty()) pump_lengthy();
  if (!queue_.empty()) pump_queue();
  if (!put_off_.empty()) pump_long();
}

// With all seats taken and as many of these as there may be, a lane is left for others.
void ReadPool::pump_asides() {
  const std::size_t kept = seats_among(long_max_) + 1;
  const std::size_t asides_max = lanes_.size() > kept ? lanes_.size() - kept : 1;
  auto asides = static_cast<std::size_t>(std::ranges::count_if(
      lanes_, [](const Lane& lane) { return lane.batch && lane.source == Source::asides; }));
  for (; idle_ > 0 && !asides_.empty() && asides < asides_max; ++asides)
    start(Source::asides, asides_, asides_.begin(), 1);
}

void ReadPool::pump_lengthy() {
  while (idle_ > 0 && !lengthy_.empty() && working(Source::lengthy) < options_.at_once) {
    const bool leaves_a_lane = idle_ > 1 || working(Source::queue) > 0;
    // Where long reads leave a single lane, it serves both queues.
    const bool has_no_other = lanes_.size() <= long_max_ + 1 && queue_.empty();
    const bool is_overdue = env_.clock.now() - lengthy_moved_ >= kLengthyPatience;
    if (!leaves_a_lane && !has_no_other && !is_overdue) return;
    lengthy_moved_ = env_.clock.now();
    // By turns from both ends: who comes behind a burst of long reads does not wait for all of them
    // to be found out, and none of those waits for ever.
    const bool newest = std::exchange(newest_next_, !newest_next_);
    start(Source::lengthy, lengthy_, newest ? std::prev(lengthy_.end()) : lengthy_.begin(), 1);
  }
}

void ReadPool::pump_queue() {
  const std::size_t at_once = std::min<std::size_t>(options_.at_once, lanes_.size());
  for (std::size_t busy = working(Source::queue); busy < at_once && idle_ > 0 && !queue_.empty();
       ++busy) {
    if (in_burst_) {
      // One by one, and from both ends: who comes behind them does not wait for all their trials.
      const bool newest = std::exchange(newest_trial_next_, !newest_trial_next_);
      start(Source::queue, queue_, newest ? std::prev(queue_.end()) : queue_.begin(), 1);
      continue;
    }
    // A fair share for each lane, so that one does not take all while another idles.
    const std::size_t share = (queue_.size() + at_once - 1) / at_once;
    start(Source::queue, queue_, queue_.begin(), std::min(share, kReadsPerJobMax));
  }
}

// After the others, but on lanes that those have no use for.
void ReadPool::pump_long() {
  while (idle_ > 0 && long_ones() < long_max_) {
    // Lengthy ones have taken the others, and will keep them until they are found out.
    if (idle_ == 1 && working(Source::queue) == 0 && working(Source::lengthy) > 0) return;
    const auto next = next_put_off();
    if (next == put_off_.end()) return;
    start(Source::put_off, put_off_, next, 1);
  }
}

// The first that can go on; with its seat, if it wants one.
ReadPool::Jobs::iterator ReadPool::next_put_off() {
  for (auto job = put_off_.begin(); job != put_off_.end(); ++job) {
    if ((*job)->seat != Job::Seat::wanted) return job;
    if (!seats_->take()) continue;
    (*job)->seat = Job::Seat::held;
    return job;
  }
  return put_off_.end();
}

void ReadPool::start(Source source, Jobs& from, Jobs::iterator first, std::size_t count) {
  const auto end = first + static_cast<std::ptrdiff_t>(count);
  CHECK(idle_ > 0);
  --idle_;
  // What is known to take its time keeps off the lanes of short reads, and out of their caches.
  const auto is_idle = [](const Lane& each) { return !each.batch; };
  Lane* const lane = source == Source::queue
                         ? &*std::ranges::find_if(lanes_, is_idle)
                         : &*std::find_if(lanes_.rbegin(), lanes_.rend(), is_idle);
  lane->batch =
      std::make_shared<Batch>(std::vector(std::move_iterator(first), std::move_iterator(end)));
  from.erase(first, end);
  lane->batch->since = env_.clock.now();
  lane->source = source;
  lane->batch->on_trial = source == Source::queue && lane->batch->since < trials_until_;
  watcher_.start();
  const unsigned number = lane->number;
  env_.lanes.run(
      {env::LaneKind::read, number},
      [reader = lane->reader.get(), batch = lane->batch, seats = seats_] {
        work(*reader, *batch, *seats);
      },
      life_.guard([this, number] { finish(number); }));
}

// Read lane. Of the jobs it touches only what it has begun.
void ReadPool::work(sql::Reader& reader, Batch& batch, sql::Seats& seats) {
  const bool is_row = batch.jobs.size() >= kRowMin;
  if (is_row) reader.begin_row();
  while (const auto i = batch.row.begin_next()) {
    Job& job = *batch.jobs[*i];
    if (auto* query = std::get_if<Query>(&job.task)) {
      query->result.emplace(
          ask(reader, *query,
              {.demand = query->terms.demand.get(),
               .stream = query->terms.stream.get(),
               .seats = job.seat == Job::Seat::held ? nullptr : &seats,
               .trial_steps = batch.on_trial && !query->terms.first ? kTrialSteps : 0,
               .stream_read = query->terms.stream_read.get()}));
      if (*query->result) {
        query->too_late = {};  // It may be long.
        continue;
      }
      // Thousands may come to wait, and none of them with the beginning of its answer.
      if (query->terms.stream) query->terms.stream->begin();
      if (query->deadline == kNever && !query->classified) set_deadline(*query, batch.since);
    } else {
      std::exchange(std::get<Aside>(job.task).work, nullptr)();
    }
  }
  if (is_row) batch.end = reader.end_row();
}

// Read lane.
Result<sql::CommandResult> ReadPool::ask(sql::Reader& reader, Query& query,
                                         const sql::Asker& asker) {
  if (!query.classified) return reader.query(query.command, asker);
  TRY_ASSIGN(query.read_only, reader.is_read_only(query.command, asker));
  return {};
}

// Read lane: the command may be long.
void ReadPool::set_deadline(Query& query, TimePoint began) {
  const auto command = wire::decode_command(query.command);
  if (!command || command->db_timeout == Duration::zero()) return;
  query.deadline = began + std::min(command->db_timeout, kTimeoutMax);
  query.too_late.statements.assign(command->statements.size(),
                                   sql::error_result(sql::kQueryTimeout, true));
}

// What the lane has done. Behind a parked one there is a spare one more.
std::shared_ptr<ReadPool::Batch> ReadPool::release(unsigned number) {
  if (const auto lane = std::ranges::find(lanes_, number, &Lane::number); lane != lanes_.end()) {
    ++idle_;
    return std::move(lane->batch);
  }
  const auto parked = std::ranges::find(parked_, number, &Lane::number);
  CHECK(parked != parked_.end());
  auto batch = std::move(parked->batch);
  // The first lanes are those for short reads, which a world may know: the pool gets them back.
  const auto last_idle =
      std::find_if(lanes_.rbegin(), lanes_.rend(), [](const Lane& lane) { return !lane.batch; });
  if (last_idle != lanes_.rend() && last_idle->number > number) std::swap(*last_idle, *parked);
  std::ranges::sort(lanes_, {}, &Lane::number);
  close(std::move(*parked));
  parked_.erase(parked);
  seats_->add(-1);
  return batch;
}

void ReadPool::finish(unsigned number) {
  const auto batch = release(number);
  const std::size_t lengthy_before = lengthy_.size();
  // Null: it is in a queue again.
  for (std::unique_ptr<Job>& job : batch->jobs) {
    const auto* query = job ? std::get_if<Query>(&job->task) : nullptr;
    if (query == nullptr) continue;
    if (std::exchange(job->seat, Job::Seat::none) == Job::Seat::held) seats_->give_back();
    const Result<sql::CommandResult>& result = *query->result;
    if (result || result.error().code == Errc::out_of_service) continue;
    const bool is_fatal = result.error().code == Errc::corrupt || result.error().code == Errc::io;
    if (job->is_cancelled && !is_fatal) continue;
    job->ran = std::max(job->ran, env_.clock.now() - batch->since);
    if (!queue_again(job, result.error().code, batch->on_trial)) return failed_(result.error());
  }
  if (batch->on_trial) in_burst_ = 2 * (lengthy_.size() - lengthy_before) > batch->jobs.size();
  in_burst_ = in_burst_ && env_.clock.now() < trials_until_;
  if (!batch->end) return failed_(batch->end.error());
  pump();
  for (std::unique_ptr<Job>& job : batch->jobs)
    if (job) answer(*std::exchange(job, nullptr));
}

void ReadPool::answer(Job& job) {
  auto* const query = std::get_if<Query>(&job.task);
  if (query == nullptr) return std::get<Aside>(job.task).done();
  Result<sql::CommandResult>& result = *query->result;
  if (job.is_cancelled) result = fail(Errc::invalid, "the read was cancelled by an operator");
  if (query->classified) {
    Result<bool> verdict =
        result ? Result<bool>(query->read_only) : std::unexpected(result.error());
    return query->classified(std::move(query->command), std::move(verdict));
  }
  if (!result) return query->done(std::unexpected(result.error()));
  query->done(Result<Answer>(std::in_place, std::move(*result), query->raft_index));
}

// False: that is a failure, and no reason to run it again (sql::Reader::query()).
bool ReadPool::queue_again(std::unique_ptr<Job>& job, Errc why, bool on_trial) {
  // It has not used its steps up: the time went to the reads before it in its job, or to other
  // threads. Among those that were put off, a short read would wait for all long ones.
  if (why == Errc::busy && on_trial && !std::exchange(job->tried_again, true)) {
    queue_.push_back(std::move(job));
    return true;
  }
  if (why == Errc::timeout) {
    if (lengthy_.empty()) lengthy_moved_ = env_.clock.now();
    const auto place = std::ranges::upper_bound(lengthy_, job->number, {}, &Job::number);
    lengthy_.insert(place, std::move(job));
    return true;
  }
  if (why != Errc::refused && why != Errc::busy) return false;
  if (why == Errc::refused) job->seat = Job::Seat::wanted;
  put_off_.push_back(std::move(job));
  return true;
}

}  // namespace lockstep::node
