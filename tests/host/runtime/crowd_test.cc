#include "host/runtime/crowd.h"

#include <gtest/gtest.h>

namespace lockstep::host {
namespace THIS_FILE {

TEST(Crowd, of_any_size_computes_as_a_few_do_and_none_rests_for_long) {
  for (const unsigned crowd : {1u, 4u, 5u, 64u, 204u, 205u, 1024u}) {
    const Pace pace = pace_in(crowd, 4);
    EXPECT_LE(pace.rest, milliseconds(50)) << crowd;
    EXPECT_EQ(pace.slice * crowd / (pace.slice + pace.rest), std::min(crowd, 4u)) << crowd;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
