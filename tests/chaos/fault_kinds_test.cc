// The list of what the nemesis can do.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "chaos/nemesis/nemesis.h"
#include "chaos/util/tool.h"
#include "sim/plan/fault_names.h"

namespace lockstep::chaos {
namespace THIS_FILE {

TEST(Faults, each_has_a_name_of_its_own_and_a_story) {
  std::set<std::string_view> names;
  for (const Nemesis::Kind& kind : Nemesis::kinds()) {
    EXPECT_TRUE(names.insert(kind.name).second) << kind.name;
    EXPECT_FALSE(kind.story.empty()) << kind.name;
  }
  EXPECT_GE(names.size(), 24u);
}

TEST(Faults, each_has_the_name_that_the_simulator_uses) {
  for (const Nemesis::Kind& kind : Nemesis::kinds())
    EXPECT_EQ(std::ranges::count(sim::all_fault_names(), kind.name, &sim::FaultNames::name), 1)
        << kind.name;
}

TEST(Faults, every_name_of_an_earlier_release_is_accepted) {
  const std::string released =
      "kill kill-leader kill-all crash-loop kill-paused kill-at-point terminate pause "
      "pause-leader cpu-throttle slow-clients aborted-requests isolate isolate-leader "
      "isolate-all bridge halves ring link-down partition-inbound partition-outbound reset "
      "packet-loss lost-messages delayed-messages duplicate-messages flipped-bits slow-link "
      "held-message power power-all power-at-point full-disk failing-disk read-only-disk "
      "rolled-back-disk bit-rot lost-disk remove add-node new-port rolling-restart "
      "rolling-upgrade leader-transfer snapshot clock-step clock-strobe clock-rate clock-leap "
      "slow-disk slow-disks freeze freeze-leader kill-frozen starve half-clients deaf mute "
      "unplug loss late-messages double-messages rot fourth-node hand-over ";
  for (const std::string& name : words_of(released))
    EXPECT_EQ(
        std::ranges::count(Nemesis::kinds(), sim::current_fault_name(name), &Nemesis::Kind::name),
        1)
        << name;
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
