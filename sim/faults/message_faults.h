// MessageFaults drops, duplicates and holds the messages of a simulated node, as
// chaos/agent/message_proxy.h does with those of a real one. It acts where the network delivers a
// message, and only from its first use on, so other runs do not pay for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "sim/plan/plan.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class MessageFaults {
 public:
  using Watch =
      std::function<void(std::size_t sender, std::size_t receiver, std::string_view type)>;

  // No event of `world` may run after this object is gone.
  explicit MessageFaults(World& world) : world_(world), rng_(world.rng().derive("messages")) {}
  MessageFaults(const MessageFaults&) = delete;
  MessageFaults& operator=(const MessageFaults&) = delete;

  // `watch` is called for each message that has a type, before its fate is decided.
  void watch(Watch watch);
  // Suspends or resumes those calls. The watch function itself may call this.
  void set_watching(bool is_watching) { is_watching_ = is_watching; }
  // Precondition: is_message_fault(step.verb). A step with `message` must be injected from within
  // the watch function, and acts on that message.
  void inject(const PlanStep& step);
  // Delivers the held messages, and ends the faults with `one_in`.
  void end_all();

 private:
  struct Message {
    std::size_t from = 0;
    std::size_t to = 0;
    std::string frame;
    std::uint64_t number = 0;
  };
  struct Active {
    PlanStep step;
    std::optional<Message> held = {};
  };
  void intercept();
  void carry(Message message);
  void begin(Active fault);
  void end(std::uint64_t id);
  void deliver(Message message) const;

  World& world_;
  Rng rng_;
  SimNetwork::Deliver deliver_;  // The world's own delivery; empty before the first use.
  Watch watch_;
  bool is_watching_ = false;
  std::vector<PlanStep> picked_;            // The faults of the message that is being carried.
  std::map<std::uint64_t, Active> active_;  // By id, in the order of their injection.
  std::uint64_t last_id_ = 0;
};

}  // namespace lockstep::sim
