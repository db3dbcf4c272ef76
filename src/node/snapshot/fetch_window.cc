#include "node/snapshot/fetch_window.h"

#include <algorithm>

#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kChunksMin{"snapshot_window_chunks", 8};
// The largest window is this multiple of the smallest: 16 MiB.
constexpr std::size_t kGrowthMax = 8;
// Chunks queue up if one takes this fraction of the election timeout longer than the fastest.
constexpr int kQueueFraction = 20;

}  // namespace

FetchWindow::FetchWindow(std::uint32_t chunk_bytes, Duration election_timeout)
    : chunk_bytes_(chunk_bytes), election_timeout_(election_timeout), halves_(2 * kChunksMin()) {}

void FetchWindow::arrived(TimePoint now, Mark asked, std::uint64_t bytes) {
  received_ += bytes;
  const Duration took = std::max<Duration>(now - asked.at, microseconds(1));
  fastest_ = std::min(fastest_, took);
  const bool queues = took - fastest_ > election_timeout_ / kQueueFraction;
  const auto in_microseconds = [](Duration span) {
    return static_cast<std::uint64_t>(span / microseconds(1));
  };
  const std::uint64_t carried =
      (received_ - asked.received) * in_microseconds(election_timeout_ / 2) / in_microseconds(took);
  const std::size_t wanted =
      std::min<std::uint64_t>(queues ? halves_ - 1 : halves_ + 1, 2 * carried / chunk_bytes_);
  halves_ = std::clamp(wanted, 2 * kChunksMin(), 2 * kChunksMin() * kGrowthMax);
}

}  // namespace lockstep::node
