// The list of what the nemesis can do.
#include <gtest/gtest.h>

#include <set>

#include "chaos/nemesis/nemesis.h"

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

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
