// A FrameMap behaves like a map, whether its pages are consecutive or not.
#include "sql/pages/frame_map.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "base/rng.h"

namespace lockstep::sql {
namespace THIS_FILE {

TEST(FrameMaps, give_the_newest_frame_of_each_page) {
  constexpr std::uint32_t kPages = 8000;
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    FrameMap map;
    std::vector<std::uint32_t> model(kPages);
    std::uint32_t frame = 0;
    for (int stretch = 0; stretch < 8; ++stretch) {
      if (rng.chance(1, 8)) {
        map.clear();
        model.assign(kPages, 0);
      }
      const auto first = static_cast<std::uint32_t>(rng.below(kPages / 2));
      const std::uint64_t length = rng.below(rng.chance(1, 2) ? 3 : kPages / 2);
      for (std::uint32_t page = first; page < first + length; ++page)
        map.set(page, model[page] = ++frame);
      for (std::uint32_t page = 0; page < kPages; ++page)
        ASSERT_EQ(map.frame_of(page), model[page]) << page;
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
