#include "host/runtime/crowd.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

#include "host/os/resources.h"

namespace lockstep::host {
namespace {

constexpr Duration kSliceMax = milliseconds(1);
// Who rests does not see that its client has gone.
constexpr Duration kRestMax = milliseconds(50);
// An ordinary query has another piece after a fraction of this.
constexpr Duration kFruitless = milliseconds(20);

constinit std::atomic<unsigned> fruitful_ones = 0;
constinit std::atomic<unsigned> fruitless_ones = 0;

struct PlaceInCrowd {
  std::atomic<unsigned>* crowd = nullptr;
  Duration computed{};  // since it joined, about
  std::chrono::steady_clock::time_point rested{};
};
constinit thread_local PlaceInCrowd own_place;

void move_to(std::atomic<unsigned>* crowd) {
  if (crowd != nullptr) ++*crowd;
  if (auto* const left = std::exchange(own_place.crowd, crowd)) --*left;
}

}  // namespace

void join_crowd() {
  own_place.computed = {};
  move_to(&fruitful_ones);
}

void leave_crowd() {
  move_to(nullptr);
}

Pace pace_in(unsigned crowd, unsigned few) {
  if (crowd <= few) return {.slice = kSliceMax, .rest = {}};
  const Duration slice = std::min(kSliceMax, kRestMax * few / (crowd - few));
  return {.slice = slice, .rest = slice * (crowd - few) / few};
}

void rest_in_crowd(std::chrono::steady_clock::time_point now) {
  if (own_place.crowd == nullptr) return;
  static const unsigned few = std::max(2 * process_resources().cpus(), 4u);
  const Pace pace = pace_in(*own_place.crowd, few);
  if (now - own_place.rested < pace.slice) return;
  own_place.computed += pace.slice;
  if (own_place.computed >= kFruitless) move_to(&fruitless_ones);
  std::this_thread::sleep_for(pace.rest);
  own_place.rested = std::chrono::steady_clock::now();
}

}  // namespace lockstep::host
