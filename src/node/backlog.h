// Backlog: a leader's writes that are not answered yet. Whatever is in the log before a write, that
// waits for. So long ones enter it only as fast as they come out again, and short ones pass those
// that wait: a short write waits for one long one, not for all. Turns.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "node/node.h"

namespace lockstep::node {

class Backlog {
 public:
  struct Write {
    std::string command;
    AnswerFn done;
  };
  // A write is short up to a 1024th of `bytes_max`.
  explicit Backlog(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

  // Where there is room at all, there is for one of any length: else a long one might never get in.
  // Two of those fill it, so short ones have a quarter as much for themselves.
  [[nodiscard]] bool has_room_for(std::uint64_t bytes) const;
  // Gives it back, as one that is under way, unless it has to be held.
  std::optional<Write> add(Write write);
  // The first that is held, if it may go; it is under way then.
  std::optional<Write> next();
  [[nodiscard]] bool has_next() const { return !held_.empty() && takes_long(); }
  // All that are held.
  std::deque<Write> give_up();
  // One of this length is no longer under way.
  void ended(std::uint64_t bytes) { (is_short(bytes) ? short_bytes_ : long_bytes_) -= bytes; }
  [[nodiscard]] std::uint64_t bytes_under_way() const { return short_bytes_ + long_bytes_; }

 private:
  [[nodiscard]] bool is_short(std::uint64_t bytes) const { return bytes <= bytes_max_ / 1024; }
  [[nodiscard]] bool takes_long() const { return long_bytes_ <= bytes_max_ / 8; }

  std::uint64_t bytes_max_;
  std::uint64_t short_bytes_ = 0;
  std::uint64_t long_bytes_ = 0;
  std::uint64_t held_bytes_ = 0;
  std::deque<Write> held_;
};

}  // namespace lockstep::node
