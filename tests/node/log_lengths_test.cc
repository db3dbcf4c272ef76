#include "node/snapshot/log_lengths.h"

#include <gtest/gtest.h>

namespace lockstep::node {
namespace THIS_FILE {

TEST(LogLengths, know_what_was_found_and_what_was_written_since) {
  LogLengths lengths({{{0}, 100}, {{10}, 200}, {{30}, 50}}, 10);
  EXPECT_EQ(lengths.behind_which(351), LogIndex{0});
  EXPECT_EQ(lengths.behind_which(250), LogIndex{10});
  EXPECT_EQ(lengths.behind_which(249), LogIndex{10});
  EXPECT_EQ(lengths.behind_which(50), LogIndex{30});
  lengths.note({40}, 20);
  lengths.note({50}, 25);  // within the grain
  lengths.note({60}, 1020);
  EXPECT_EQ(lengths.behind_which(1000), LogIndex{40});
  EXPECT_EQ(lengths.behind_which(1001), LogIndex{30});
  lengths.compacted({40});
  EXPECT_EQ(lengths.behind_which(1000), LogIndex{40});
  EXPECT_EQ(lengths.behind_which(1001), LogIndex{0});
}

TEST(LogLengths, of_an_overridden_end_only_the_new_place_counts) {
  const LogLengths lengths({{{0}, 100}, {{50}, 100}, {{20}, 100}}, 10);
  EXPECT_EQ(lengths.behind_which(100), LogIndex{20});
  EXPECT_EQ(lengths.behind_which(101), LogIndex{0});
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
