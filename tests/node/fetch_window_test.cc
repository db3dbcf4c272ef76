// The window of a snapshot transfer, on a modelled link with a round trip of 60 ms.
#include "node/snapshot/fetch_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace lockstep::node {
namespace THIS_FILE {

constexpr std::uint32_t kChunk = 256U << 10U;
constexpr Duration kRoundTrip = milliseconds(60);

struct Link {
  std::uint64_t bytes_per_second = 0;
  FetchWindow window{kChunk, seconds(1)};
  TimePoint now{};
  TimePoint free_at{};
  Duration longest_queue{};  // What a heartbeat would have waited.

  // Fetches `count` chunks that have `bytes` each on the wire.
  void fetch(std::size_t count, std::uint64_t bytes) {
    std::deque<std::pair<TimePoint, FetchWindow::Mark>> under_way;
    for (; count > 0; --count) {
      while (under_way.size() < std::min(window.chunks(), count)) {
        const TimePoint asked = now + kRoundTrip / 2;
        free_at = std::max(free_at, asked) + microseconds(bytes * 1'000'000 / bytes_per_second);
        longest_queue = std::max(longest_queue, free_at - asked);
        under_way.emplace_back(free_at + kRoundTrip / 2, window.mark(now));
      }
      now = under_way.front().first;
      window.arrived(now, under_way.front().second, bytes);
      under_way.pop_front();
    }
  }
};

TEST(FetchWindow, grows_to_its_bound_on_a_fast_link) {
  for (const std::uint32_t compression : {1, 4}) {
    Link link{.bytes_per_second = 1'000'000'000};
    link.fetch(400, kChunk / compression);
    EXPECT_EQ(link.window.chunks(), 64U);
    EXPECT_LT(link.now, TimePoint(15 * kRoundTrip));
  }
}

TEST(FetchWindow, fills_a_slower_link_and_keeps_its_queue_short) {
  Link link{.bytes_per_second = 50'000'000};
  link.fetch(1'000, kChunk);
  EXPECT_LT(link.now, TimePoint(milliseconds(5'500)));
  EXPECT_LT(link.longest_queue, milliseconds(120));
}

TEST(FetchWindow, does_not_grow_on_a_slow_link_even_while_chunks_are_tiny) {
  Link link{.bytes_per_second = 2'000'000};
  for (const std::uint32_t bytes : {kChunk, 0U, 1'000U}) {
    link.fetch(200, bytes);
    EXPECT_EQ(link.window.chunks(), 8U);
  }
}

TEST(FetchWindow, does_not_grow_without_an_election_timeout) {
  Link link{.bytes_per_second = 1'000'000'000, .window = {kChunk, {}}};
  link.fetch(200, kChunk);
  EXPECT_EQ(link.window.chunks(), 8U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
