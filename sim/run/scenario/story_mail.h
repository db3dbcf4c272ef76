// StoryMail: what a story does to messages in the simulator, as chaos/agent/message_proxy.h does to
// those of real nodes. It stands between the network and the machines.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "sim/run/plan/message_pick.h"
#include "sim/run/scenario/story.h"

namespace lockstep::sim {

class World;

class StoryMail {
 public:
  // No event of the world runs once this is gone.
  explicit StoryMail(World& world);
  StoryMail(const StoryMail&) = delete;
  StoryMail& operator=(const StoryMail&) = delete;

  // Precondition: is_of_messages(step.deed).
  void begin(const StoryStep& step, std::size_t sender);
  // The one message that a step has named has not come yet.
  [[nodiscard]] bool waits() const { return pick_.nth > 0; }
  // What was held arrives, and nothing happens to messages any more.
  void release();

 private:
  struct Shares {  // one in so many; 0: none
    std::uint64_t dropped = 0;
    std::uint64_t repeated = 0;
  };
  Deed fate_of(std::size_t from, const std::string& frame);
  void carry(std::size_t from, std::size_t to, std::string frame);

  World& world_;
  Rng rng_;
  std::vector<Shares> shares_;  // by sender
  MessagePick pick_{.type = "", .nth = 0};
  std::size_t picked_from_ = 0;
  Deed picked_for_ = Deed::pass;
  std::vector<std::pair<std::size_t, std::string>> held_;  // for whom; one a step at most
};

}  // namespace lockstep::sim
