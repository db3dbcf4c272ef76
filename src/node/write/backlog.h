// Backlog: a leader's writes that are not answered yet. Whatever is in the log before a write, that
// waits for. So long ones enter it only as fast as they come out again, and shorter ones pass those
// that wait: a short write waits for one long one, not for all. Turns.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "node/write/write.h"

namespace lockstep::node {

class Backlog {
 public:
  // Writes are short up to a 1024th of `bytes_max`, and long from a 32nd on; each of the three
  // kinds keeps its order.
  explicit Backlog(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

  // Where there is room at all, there is for one of any length: else a long one might never get in.
  // One of those may fill it, so each kind has a quarter as much for itself.
  [[nodiscard]] bool has_room_for(std::uint64_t bytes) const;
  // Gives it back, as one that is under way, unless it has to be held.
  std::optional<Write> add(Write write);
  // One that was held and may go; it is under way then.
  std::optional<Write> next();
  [[nodiscard]] bool has_next() const;
  template <class Predicate>
  [[nodiscard]] bool holds_any(Predicate matches) const {
    return std::ranges::any_of(
        kinds_, [&](const Kind& kind) { return std::ranges::any_of(kind.held, matches); });
  }
  // All that are held.
  std::vector<Write> give_up();
  // One of this length is no longer under way.
  void ended(std::uint64_t bytes) { kinds_[kind_of(bytes)].under_way -= bytes; }
  [[nodiscard]] std::uint64_t bytes_under_way() const;

 private:
  struct Kind {
    std::uint64_t under_way = 0;  // bytes
    std::uint64_t held_bytes = 0;
    std::deque<Write> held;
  };
  [[nodiscard]] std::size_t kind_of(std::uint64_t bytes) const {
    return bytes <= bytes_max_ / 1024 ? 0 : bytes <= bytes_max_ / 32 ? 1 : 2;
  }
  [[nodiscard]] bool takes_more(const Kind& kind) const { return kind.under_way <= bytes_max_ / 8; }

  std::uint64_t bytes_max_;
  std::array<Kind, 3> kinds_;
};

}  // namespace lockstep::node
