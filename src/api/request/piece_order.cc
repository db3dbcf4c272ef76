#include "api/request/piece_order.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace lockstep::api {
namespace {

// More than a sender has under way.
constexpr std::size_t kEarlyPiecesMax = 32;

}  // namespace

bool PieceOrder::pass(const Place& place, env::Task propose) {
  if (place.load != load_ || waiting_.size() == kEarlyPiecesMax) {
    release(std::numeric_limits<std::uint64_t>::max());
    load_ = place.load;
  } else if (place.offset > next_) {
    waiting_.emplace(place.offset, Waiting{place.end, std::move(propose)});
    return false;
  }
  next_ = place.end;
  propose();
  release(0);
  return true;
}

void PieceOrder::give_up(const Place& place) {
  if (place.load == load_) release(place.offset);
}

void PieceOrder::release(std::uint64_t through) {
  while (!waiting_.empty() && waiting_.begin()->first <= std::max(through, next_)) {
    Waiting first = std::move(waiting_.extract(waiting_.begin()).mapped());
    next_ = first.end;
    first.propose();
  }
}

}  // namespace lockstep::api
