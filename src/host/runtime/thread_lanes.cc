#include "host/runtime/thread_lanes.h"

#include <ranges>
#include <string>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "host/runtime/lane.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace {

// A read that has computed for this long gives way to writes and other reads.
constexpr Duration kLongRead = milliseconds(100);
constexpr Duration kJobWatchInterval = milliseconds(50);
// At one look: the strand waits for each thread to end.
constexpr unsigned kEndedAtOnceMax = 8;
constexpr std::size_t kFirstReadLane = 5;

}  // namespace

ThreadLanes::ThreadLanes(Loop& loop, unsigned read_lanes, unsigned short_lanes,
                         unsigned spare_lanes)
    : loop_(loop),
      read_lanes_(read_lanes),
      first_spare_(read_lanes - spare_lanes),
      completions_(std::make_shared<Completions>(loop)) {
  CHECK(read_lanes_ > spare_lanes);
  const auto add = [this](const Lane::Traits& traits) {
    lanes_.push_back(std::make_unique<Lane>(*completions_, traits));
  };
  add({.name = "log", .offers = true, .gives_way = false});
  add({.name = "apply", .offers = true, .gives_way = false});
  add({.name = "image", .offers = false, .gives_way = false});
  add({.name = "scrub", .offers = false, .gives_way = false, .is_humble = true});
  add({.name = "execute", .offers = true, .gives_way = false});
  for (unsigned k = 0; k < first_spare_; ++k)
    add({.name = "read" + std::to_string(k), .offers = k < short_lanes, .gives_way = true});
  lanes_.resize(kFirstReadLane + read_lanes_);
}

ThreadLanes::~ThreadLanes() {
  stop();
}

Lane& ThreadLanes::lane(env::LaneId id) {
  switch (id.kind) {
    case env::LaneKind::log:
      return *lanes_[0];
    case env::LaneKind::apply:
      return *lanes_[1];
    case env::LaneKind::image:
      return *lanes_[2];
    case env::LaneKind::scrub:
      return *lanes_[3];
    case env::LaneKind::execute:
      return *lanes_[4];
    case env::LaneKind::read:
      break;
  }
  return read_lane(id.number);
}

Lane& ThreadLanes::read_lane(unsigned number) {
  CHECK(number < read_lanes_);
  CHECK(lanes_[kFirstReadLane + number] != nullptr);
  return *lanes_[kFirstReadLane + number];
}

bool ThreadLanes::hire(env::LaneId id) {
  CHECK(id.kind == env::LaneKind::read && id.number < read_lanes_);
  std::erase(dismissed_, id.number);
  std::unique_ptr<Lane>& lane = lanes_[kFirstReadLane + id.number];
  if (lane != nullptr) return true;
  if (stopped_) return false;
  try {
    lane = std::make_unique<Lane>(
        *completions_,
        Lane::Traits{.name = "spare", .offers = false, .gives_way = true, .is_spare = true});
  } catch (const std::system_error&) {
    return false;
  }
  return true;
}

void ThreadLanes::dismiss(env::LaneId id) {
  if (stopped_ || id.number < first_spare_) return;
  CHECK(!lane(id).is_busy());
  dismissed_.push_back(id.number);
  if (watch_.value == 0) watch_reads();
}

void ThreadLanes::run(env::LaneId id, env::Task work, env::Task done) {
  if (stopped_) return;
  lane(id).add(std::move(work), std::move(done));
  if (id.kind == env::LaneKind::read && watch_.value == 0) watch_reads();
}

// For as long as there are any.
void ThreadLanes::watch_reads() {
  watch_ = loop_.at(loop_.now() + kJobWatchInterval, [this] {
    watch_ = {};
    end_dismissed();
    bool busy = !dismissed_.empty();
    for (const auto& lane : lanes_ | std::views::drop(kFirstReadLane)) {
      if (lane == nullptr || !lane->is_busy()) continue;
      lane->give_way(kLongRead);
      busy = true;
    }
    if (busy) watch_reads();
  });
}

void ThreadLanes::end_dismissed() {
  std::vector<std::unique_ptr<Lane>> ending;
  for (; !dismissed_.empty() && ending.size() < kEndedAtOnceMax; dismissed_.pop_back())
    ending.push_back(std::move(lanes_[kFirstReadLane + dismissed_.back()]));
  for (const auto& lane : ending) lane->ask_to_stop();
  for (const auto& lane : ending) lane->join();
}

ThreadLanes::Counts ThreadLanes::counts(env::LaneId id) {
  const Lane& asked = lane(id);
  return {.here = asked.here(), .elsewhere = asked.elsewhere()};
}

void ThreadLanes::stop() {
  if (std::exchange(stopped_, true)) return;
  loop_.cancel(watch_);
  completions_->stop();
  for (const auto& each : lanes_)
    if (each) each->ask_to_stop();
  for (const auto& each : lanes_)
    if (each) each->join();
  completions_->drop();
}

}  // namespace lockstep::host
