// The part of Founding (node/membership/founding.h) through which discovery directs a new node.
#include <algorithm>

#include "node/membership/founding.h"

namespace lockstep::node {

void Founding::propose_with(const std::vector<std::string>& others) {
  if (mode_ != Mode::looking) return;
  suspended_because_.clear();
  if (std::ranges::equal(targets_, others, {}, &Target::address)) return;
  first_number_ = (round_ + 1) * targets_.size();
  round_ = std::max(round_, first_number_ / std::max<std::size_t>(others.size(), 1));
  targets_.clear();
  for (const std::string& address : others) targets_.push_back({.address = address});
}

void Founding::join_discovered(const std::string& message) {
  if (mode_ != Mode::looking) return;
  mode_ = Mode::idle;
  env_.log.write(LogLevel::info, "discovery", message);
  // The search may have used up most of the time.
  listener_.join(give_up_ == kNever ? kNever : env_.clock.now() + options_.expect.patience);
}

}  // namespace lockstep::node
