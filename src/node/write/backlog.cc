#include "node/write/backlog.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace lockstep::node {

bool Backlog::has_room_for(std::uint64_t bytes) const {
  std::uint64_t all = 0;
  for (const Kind& kind : kinds_) all += kind.under_way + kind.held_bytes;
  const Kind& own = kinds_[kind_of(bytes)];
  return all < bytes_max_ || own.under_way + own.held_bytes < bytes_max_ / 4;
}

std::optional<Write> Backlog::add(Write write) {
  const std::uint64_t bytes = write.command.size();
  Kind& kind = kinds_[kind_of(bytes)];
  if (kind.held.empty() && takes_more(kind)) {
    kind.under_way += bytes;
    return write;
  }
  kind.held_bytes += bytes;
  kind.held.push_back(std::move(write));
  return std::nullopt;
}

std::optional<Write> Backlog::next() {
  for (Kind& kind : kinds_) {
    if (kind.held.empty() || !takes_more(kind)) continue;
    Write write = std::move(kind.held.front());
    kind.held.pop_front();
    kind.held_bytes -= write.command.size();
    kind.under_way += write.command.size();
    return write;
  }
  return std::nullopt;
}

bool Backlog::has_next() const {
  return std::ranges::any_of(
      kinds_, [this](const Kind& kind) { return !kind.held.empty() && takes_more(kind); });
}

std::vector<Write> Backlog::give_up() {
  std::vector<Write> all;
  for (Kind& kind : kinds_) {
    std::ranges::move(kind.held, std::back_inserter(all));
    kind.held.clear();
    kind.held_bytes = 0;
  }
  return all;
}

std::uint64_t Backlog::bytes_under_way() const {
  std::uint64_t all = 0;
  for (const Kind& kind : kinds_) all += kind.under_way;
  return all;
}

}  // namespace lockstep::node
