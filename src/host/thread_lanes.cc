#include "host/thread_lanes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "host/lane.h"
#include "host/loop.h"

namespace lockstep::host {

namespace {

// A read that has computed for this long gives way to writes and other reads.
constexpr Duration kLongRead = milliseconds(100);
constexpr Duration kJobWatchInterval = milliseconds(50);
// At one look: the strand waits for each thread to end.
constexpr unsigned kEndedAtOnceMax = 8;
constexpr std::size_t kFirstReadLane = 4;

}  // namespace

ThreadLanes::ThreadLanes(Loop& loop, unsigned read_lanes, unsigned short_lanes,
                         unsigned spare_lanes)
    : loop_(loop),
      read_lanes_(read_lanes),
      short_lanes_(short_lanes),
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
  lanes_.resize(kFirstReadLane + read_lanes_);
  for (unsigned k = 0; k < first_spare_; ++k) read_lane(k);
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
    case env::LaneKind::read:
      break;
  }
  return read_lane(id.number);
}

Lane& ThreadLanes::read_lane(unsigned number) {
  CHECK(number < read_lanes_);
  std::unique_ptr<Lane>& lane = lanes_[kFirstReadLane + number];
  if (lane == nullptr) {
    const bool is_short = number < std::min(short_lanes_, first_spare_);
    lane =
        std::make_unique<Lane>(*completions_, Lane::Traits{.name = "read" + std::to_string(number),
                                                           .offers = is_short,
                                                           .gives_way = true});
  }
  return *lane;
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
    if (watch_read_lanes()) watch_reads();
  });
}

// False: there is nothing more to watch.
bool ThreadLanes::watch_read_lanes() {
  bool any = false;
  unsigned ended = 0;
  for (unsigned k = 0; k < read_lanes_; ++k) {
    std::unique_ptr<Lane>& lane = lanes_[kFirstReadLane + k];
    if (lane == nullptr || (k < first_spare_ && !lane->is_busy())) continue;
    any = true;
    if (lane->is_busy()) {
      lane->give_way(kLongRead);
    } else if (++ended <= kEndedAtOnceMax) {
      lane->ask_to_stop();
      lane->join();
      lane.reset();
    }
  }
  return any;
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
