#include "node/common/name_poller.h"

#include <utility>

namespace lockstep::node {

NamePoller::NamePoller(const env::Env& env, env::NameService& names, Listener listener)
    : clock_(env.clock), names_(names), listener_(std::move(listener)) {}

void NamePoller::poll() {
  if (clock_.now() < next_at_) return;
  next_at_ = kNever;
  names_.look_up(life_.guard([this](const env::NameService::Addresses& answer) {
    next_at_ = clock_.now() + seconds(1);
    listener_(answer);
  }));
}

}  // namespace lockstep::node
