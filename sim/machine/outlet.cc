#include "sim/machine/outlet.h"

#include <utility>

#include "sim/machine/fiber.h"

namespace lockstep::sim {

SimOutlet::SimOutlet(const api::Request& request, std::weak_ptr<Gate> gate, std::size_t slow_pieces)
    : gate_(std::move(gate)), slow_pieces_(slow_pieces) {
  for (const auto& [name, value] : request.headers) {
    if (name == "x-stalls") stalled_ = request.demand;
  }
}

bool SimOutlet::put(std::string piece) {
  while (is_stalled() && Fiber::pause(milliseconds(10))) {
  }
  if (slow_pieces_ > 0 && Fiber::pause(milliseconds(15))) --slow_pieces_;
  begun_->body += piece;
  return stalled_ == nullptr;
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
