// What the ReadPool does about reads that last: it tells them the time, puts them off, parks them
// and ends them.
#include <algorithm>
#include <map>
#include <utility>

#include "node/read/read_pool.h"

namespace lockstep::node {
namespace {

// New reads are put on trial for so long after a long one was seen.
constexpr Duration kTrialsLast = seconds(2);
// A long read gives way once it has run so long, and so many times as long as one that waits ever
// has. Each try is that much longer than the last, which bounds what is done in vain.
constexpr Duration kSliceMin = milliseconds(100);
constexpr int kSliceGrowth = 4;
// Who has had a seat for so long may have it for hours: its client is slow, or its answer endless.
constexpr Duration kSeatedLong = milliseconds(20);

}  // namespace

void ReadPool::interrupt(Duration age) {
  for (const auto* lanes : {&lanes_, &parked_}) {
    for (const Lane& lane : *lanes) {
      if (!lane.batch || env_.clock.now() - lane.batch->since < age) continue;
      lane.reader->interrupt();
      end_stream(lane);
    }
  }
}

ReadPool::Job* ReadPool::slow_read_of(const Lane& lane) const {
  const std::size_t begun = is_long(lane) ? lane.batch->row.begun() : 0;
  Job* const job = begun == 0 ? nullptr : lane.batch->jobs[begun - 1].get();
  return job != nullptr && std::holds_alternative<Query>(job->task) ? job : nullptr;
}

std::vector<RequestStatus> ReadPool::slow_reads() const {
  constexpr std::size_t kListedMax = 1000;
  std::vector<RequestStatus> all;
  const auto add = [&](const Job* job, bool is_running) {
    if (job == nullptr || all.size() >= kListedMax) return;
    const std::string_view sql = wire::first_sql_of(std::get<Query>(job->task).command);
    all.push_back({.id = job->number,
                   .is_running = is_running,
                   .age = env_.clock.now() - job->arrived,
                   .sql = std::string(sql.substr(0, RequestStatus::kSqlBytesMax))});
  };
  for (const auto* lanes : {&lanes_, &parked_})
    for (const Lane& lane : *lanes) add(slow_read_of(lane), true);
  for (const Jobs* jobs : {&put_off_, &lengthy_})
    for (const std::unique_ptr<Job>& job : *jobs) add(job.get(), false);
  return all;
}

bool ReadPool::cancel(std::uint64_t id) {
  for (auto* lanes : {&lanes_, &parked_}) {
    for (Lane& lane : *lanes) {
      Job* const job = slow_read_of(lane);
      if (job == nullptr || job->number != id) continue;
      // After this no other read can start on the lane, and be interrupted in its place.
      take_back(lane);
      if (slow_read_of(lane) != job) return false;
      job->is_cancelled = true;
      lane.reader->interrupt();
      end_stream(lane);
      return true;
    }
  }
  for (Jobs* jobs : {&put_off_, &lengthy_}) {
    const auto found = std::ranges::find(*jobs, id, &Job::number);
    if (found == jobs->end()) continue;
    (*found)->is_cancelled = true;
    drop_unwanted();
    return true;
  }
  return false;
}

void ReadPool::retire() {
  retired_ = true;
  for (const auto* lanes : {&lanes_, &parked_}) {
    for (const Lane& lane : *lanes) {
      lane.reader->retire();
      end_stream(lane);
    }
  }
}

// The reader may be waiting for its client, and hears nothing else.
void ReadPool::end_stream(const Lane& lane) {
  const std::size_t begun = lane.batch ? lane.batch->row.begun() : 0;
  if (begun == 0) return;
  const auto* query = std::get_if<Query>(&lane.batch->jobs[begun - 1]->task);
  if (query != nullptr && query->terms.stream) query->terms.stream->end();
}

void ReadPool::watch() {
  drop_unwanted();
  for (Lane& lane : lanes_) {
    if (lane.batch) lane.reader->tell_time(env_.clock.now());
    if (!is_long(lane)) continue;
    if (lane.source != Source::asides) trials_until_ = env_.clock.now() + kTrialsLast;
    take_back(lane);
  }
  for (Lane& lane : parked_) lane.reader->tell_time(env_.clock.now());
  if (idle_ == lanes_.size() && parked_.empty()) watcher_.stop();
  if (long_ones() > long_max_) put_off_newest(long_ones() - long_max_);
  // Not while a burst is being sorted out, which begins enough reads anew.
  if (long_ones() == long_max_ && lengthy_.empty()) rotate();
  open_spare();
  pump();
}

// They have done the least that will have been in vain. Nothing comes after them in their jobs by
// now.
void ReadPool::put_off_newest(std::size_t count) {
  std::multimap<TimePoint, Lane*, std::greater<>> running;
  for (Lane& lane : lanes_)
    if (is_long(lane) && lane.batch->row.begun() > 0) running.emplace(lane.batch->since, &lane);
  for (const auto& [since, lane] : running) {
    if (count == 0) return;
    if (lane->reader->put_off()) --count;
  }
}

// Never at the cost of the oldest long read: something always comes to its end.
void ReadPool::rotate() {
  const auto had = [](const std::unique_ptr<Job>& job) {
    return job->seat == Job::Seat::wanted ? Duration::max() : job->ran;
  };
  const auto least = std::ranges::min_element(put_off_, {}, had);
  if (least == put_off_.end() || (*least)->seat == Job::Seat::wanted) return;
  std::multimap<TimePoint, Lane*, std::greater<>> running;
  for (Lane& lane : lanes_)
    if (is_long(lane)) running.emplace(lane.batch->since, &lane);
  running.erase(std::prev(running.end()));
  for (const auto& [since, lane] : running) {
    if (env_.clock.now() - since < std::max(kSliceMin, kSliceGrowth * (*least)->ran)) return;
    if (!lane->reader->put_off()) continue;
    std::rotate(put_off_.begin(), least, std::next(least));
    return;
  }
}

// Null: there is none, or it is in nobody's way.
ReadPool::Lane* ReadPool::lane_to_park() {
  if (retired_ || (put_off_.empty() && long_ones() <= long_max_)) return nullptr;
  const auto found = std::ranges::find_if(lanes_, [](const Lane& lane) {
    return lane.batch && lane.reader->seated_for() >= kSeatedLong;
  });
  return found == lanes_.end() ? nullptr : &*found;
}

// A failure of the disk is for the next query to meet; after any other, reads wait as they did.
void ReadPool::open_spare() {
  if (opening_ || spares_.empty() || lane_to_park() == nullptr) return;
  const unsigned number = spares_.back();
  if (!env_.lanes.hire({env::LaneKind::read, number})) return;
  opening_ = true;
  spares_.pop_back();
  env::run_on(env_.lanes, {env::LaneKind::read, number}, options_.open_spare,
              life_.guard([this, number](Result<std::unique_ptr<sql::Reader>> reader) {
                opening_ = false;
                if (!reader) return dismiss(number);
                park({.number = number, .reader = std::move(*reader), .batch = nullptr});
              }));
}

// A parked lane takes its seat with it.
void ReadPool::park(Lane spare) {
  Lane* const seated = lane_to_park();
  if (seated == nullptr) return close(std::move(spare));
  seated->reader->park();
  parked_.push_back(std::exchange(*seated, std::move(spare)));
  std::ranges::sort(lanes_, {}, &Lane::number);
  ++idle_;
  seats_->add(1);
  pump();
}

void ReadPool::close(Lane lane) {
  env_.lanes.run(
      {env::LaneKind::read, lane.number},
      [reader = std::move(lane.reader)]() mutable { reader.reset(); },
      life_.guard([this, number = lane.number] { dismiss(number); }));
}

void ReadPool::dismiss(unsigned number) {
  env_.lanes.dismiss({env::LaneKind::read, number});
  spares_.push_back(number);
}

// Those whose client has gone, or whose time is up, need not wait for a lane to end.
void ReadPool::drop_unwanted() {
  std::vector<std::unique_ptr<Job>> unwanted;
  for (Jobs* jobs : {&lengthy_, &put_off_}) {
    for (std::unique_ptr<Job>& job : *jobs) {
      Query& query = std::get<Query>(job->task);
      if (query.terms.demand && query.terms.demand->has_ended()) {
        constexpr char kUnwanted[] =
            "query cancelled: the client disconnected, or the request was evicted under load";
        query.result = sql::whole_error(kUnwanted);
        if (query.classified) query.result = fail(Errc::out_of_service, kUnwanted);
      } else if (job->is_cancelled || query.deadline <= env_.clock.now()) {
        query.result = std::move(query.too_late);
      } else {
        continue;
      }
      unwanted.push_back(std::move(job));
    }
    std::erase(*jobs, nullptr);
  }
  for (const std::unique_ptr<Job>& job : unwanted) answer(*job);
}

// A lane that has not begun at all waits for a processor, not for a read.
void ReadPool::take_back(Lane& lane) {
  if (lane.batch->row.begun() == 0) return;
  const auto rest = lane.batch->row.cut();
  for (std::size_t i = rest.end; i > rest.first; --i)
    queue_.push_front(std::move(lane.batch->jobs[i - 1]));
}

}  // namespace lockstep::node
