// Signal is an event of the simulated world that any number of listeners can watch. They are called
// in the order in which they subscribed, which decides the trace and the first violation.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep::sim {

// Its listener is called for as long as it exists. It may outlive the signal.
using Subscription = std::shared_ptr<void>;

template <class... Arguments>
class Signal {
 public:
  using Listener = std::function<void(Arguments...)>;

  [[nodiscard]] Subscription subscribe(Listener listener) {
    if (emitting_ == 0) std::erase_if(listeners_, [](const auto& each) { return each.expired(); });
    const auto shared = std::make_shared<Listener>(std::move(listener));
    listeners_.push_back(shared);
    return shared;
  }
  // Subscribes for the rest of the run.
  void listen(Listener listener) { kept_.push_back(subscribe(std::move(listener))); }

  // A listener that subscribes during the call misses this event.
  void emit(Arguments... arguments) {
    ++emitting_;
    for (std::size_t i = 0, count = listeners_.size(); i < count; ++i)
      if (const auto listener = listeners_[i].lock()) (*listener)(arguments...);
    --emitting_;
  }

 private:
  std::vector<std::weak_ptr<Listener>> listeners_;
  std::vector<Subscription> kept_;
  unsigned emitting_ = 0;
};

}  // namespace lockstep::sim
