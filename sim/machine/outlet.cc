#include "sim/machine/outlet.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "sim/machine/fiber.h"

namespace lockstep::sim {
namespace {

SimOutlet::Capture* outlet_capture = nullptr;

}  // namespace

SimOutlet::Capture::Capture() {
  CHECK(std::exchange(outlet_capture, this) == nullptr);
}

SimOutlet::Capture::~Capture() {
  outlet_capture = nullptr;
}

SimOutlet::SimOutlet(const api::Request& request, std::weak_ptr<Gate> gate, std::size_t slow_pieces)
    : gate_(std::move(gate)), slow_pieces_(slow_pieces) {
  if (outlet_capture != nullptr) outlet_capture->outlet_ = this;
  for (const auto& [name, value] : request.headers) {
    if (name == "x-stalls") stalled_ = request.demand;
    if (name == "x-pauses") pause_ = milliseconds(std::stoi(value));
  }
}

bool SimOutlet::put(std::string piece) {
  while (is_stalled() && Fiber::pause(milliseconds(10))) {
  }
  constexpr Duration kStep = milliseconds(50);
  while (pause_ > Duration::zero() && !closed_ && Fiber::pause(std::min(pause_, kStep)))
    pause_ -= kStep;
  if (slow_pieces_ > 0 && Fiber::pause(milliseconds(15))) --slow_pieces_;
  begun_->body += piece;
  // The event loop cannot wait here. It asks has_room() before the next piece.
  return stalled_ == nullptr || is_stalled();
}

api::Response SimOutlet::complete(api::Response rest) {
  rest.is_broken = rest.is_broken && begun_;
  if (!begun_) return rest;
  begun_->body += rest.body;
  begun_->is_broken = rest.is_broken;
  return std::move(*begun_);
}

bool SimOutlet::is_stalled() const {
  return stalled_ && !stalled_->has_ended() && !closed_ && gate_.lock()->alive();
}

}  // namespace lockstep::sim
