// Bend: by how much a node's clocks are wrong and its disk is slow. It lies in memory that the
// node's agent and the node share: the agent writes, the node reads (hardware.cc). All zero: all is
// right.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

#include "base/time.h"

namespace lockstep::chaos {

// Names the descriptor of that memory. A program that does not contain this name cannot be bent.
inline constexpr const char* kBendVariable = "LOCKSTEP_BENT_HARDWARE";

// Nanoseconds, if nothing else is said.
struct Bend {
  std::int64_t boot_ahead = 0;   // of the monotonic clock, at `since`
  std::int64_t since = 0;        // by the machine's own monotonic clock
  std::int64_t drift = 0;        // milliseconds that it gains in each second from then on
  std::int64_t wall_ahead = 0;   // of the wall clock, beyond what the monotonic one is ahead
  std::int64_t strobe = 0;       // the wall clock jumps ahead by this and back again
  std::int64_t strobe_half = 0;  // after so long each time
  std::int64_t sync_delay = 0;   // of each sync of a file

  [[nodiscard]] std::int64_t boot_ahead_at(std::int64_t boot) const {
    return boot_ahead + (boot - since) / 1000 * drift;
  }
  [[nodiscard]] std::int64_t wall_ahead_at(std::int64_t boot) const {
    const bool jumped = strobe_half > 0 && boot / strobe_half % 2 != 0;
    return boot_ahead_at(boot) + wall_ahead + (jumped ? strobe : 0);
  }
  friend bool operator==(const Bend&, const Bend&) = default;
};

// Where a node can be stopped: at the sync of a file whose name fits a pattern of the shell.
struct CrashPoint {
  std::string_view name;
  const char* file;
  bool synced;  // false: all is written, and the sync has not begun
};
inline constexpr std::array<CrashPoint, 12> kCrashPoints{{
    {"log-written", "log-*", false},
    {"log-synced", "log-*", true},
    {"vote-written", "vote", false},
    {"vote-synced", "vote", true},
    {"wal-written", "db.sqlite-wal", false},
    {"wal-synced", "db.sqlite-wal", true},
    {"database-written", "db.sqlite", false},
    {"database-synced", "db.sqlite", true},
    {"sums-written", "sums-?", false},
    {"sums-synced", "sums-?", true},
    {"manifest-written", "manifest", false},
    {"manifest-synced", "manifest", true},
}};

// One writer; readers see all of a bend or nothing of it.
class SharedBend {
 public:
  void write(const Bend& bend) {
    const std::uint64_t version = version_.load(std::memory_order_relaxed);
    version_.store(version + 1, std::memory_order_relaxed);
    std::atomic_thread_fence(std::memory_order_release);
    const Values values{bend.boot_ahead, bend.since,       bend.drift,     bend.wall_ahead,
                        bend.strobe,     bend.strobe_half, bend.sync_delay};
    for (std::size_t i = 0; i < values.size(); ++i)
      values_[i].store(values[i], std::memory_order_relaxed);
    version_.store(version + 2, std::memory_order_release);
  }
  [[nodiscard]] Bend read() const {
    while (true) {
      const std::uint64_t version = version_.load(std::memory_order_acquire);
      Values v{};
      for (std::size_t i = 0; i < v.size(); ++i) v[i] = values_[i].load(std::memory_order_relaxed);
      std::atomic_thread_fence(std::memory_order_acquire);
      if (version % 2 == 0 && version_.load(std::memory_order_relaxed) == version)
        return {v[0], v[1], v[2], v[3], v[4], v[5], v[6]};
    }
  }
  // Syncs that took longer, counted by the node.
  std::atomic<std::uint64_t> slow_syncs = 0;
  // The agent sets a place in kCrashPoints. The node that comes there makes it kSprung, and stops.
  static constexpr int kNoTrap = -1;
  static constexpr int kSprung = -2;
  std::atomic<int> trap = kNoTrap;

 private:
  using Values = std::array<std::int64_t, 7>;
  std::atomic<std::uint64_t> version_ = 0;
  std::array<std::atomic<std::int64_t>, 7> values_{};
};
static_assert(std::atomic<std::int64_t>::is_always_lock_free, "two processes share it");

}  // namespace lockstep::chaos
