#include "node/backlog.h"

#include <utility>

namespace lockstep::node {

bool Backlog::has_room_for(std::uint64_t bytes) const {
  return bytes_under_way() + held_bytes_ < bytes_max_ ||
         (is_short(bytes) && short_bytes_ < bytes_max_ / 4);
}

std::optional<Backlog::Write> Backlog::add(Write write) {
  const std::uint64_t bytes = write.command.size();
  if (is_short(bytes) || (held_.empty() && takes_long())) {
    (is_short(bytes) ? short_bytes_ : long_bytes_) += bytes;
    return write;
  }
  held_bytes_ += bytes;
  held_.push_back(std::move(write));
  return std::nullopt;
}

std::optional<Backlog::Write> Backlog::next() {
  if (!has_next()) return std::nullopt;
  Write write = std::move(held_.front());
  held_.pop_front();
  held_bytes_ -= write.command.size();
  long_bytes_ += write.command.size();
  return write;
}

std::deque<Backlog::Write> Backlog::give_up() {
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

}  // namespace lockstep::node
