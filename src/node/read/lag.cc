#include "node/read/lag.h"

#include <algorithm>

#include "base/instruments.h"

namespace lockstep::node {

void Lag::told(TimePoint now, LogIndex commit, LogIndex applied) {
  constexpr Tunable<std::size_t> kWordsMax{"read_lag_samples", 1024};
  while (words_.size() > 1 && words_[1].commit <= applied) words_.pop_front();
  // Legal: a new leader knows less than the one before it, and frames overtake each other.
  if (!words_.empty()) commit = std::max(commit, words_.back().commit);
  if (words_.size() == kWordsMax() || (!words_.empty() && words_.back().commit == commit))
    words_.pop_back();
  words_.push_back({commit, now});
}

std::optional<TimePoint> Lag::current_at(LogIndex applied) const {
  const auto beyond = std::ranges::upper_bound(words_, applied, {}, &Word::commit);
  return beyond == words_.begin() ? std::nullopt : std::optional(std::prev(beyond)->at);
}

}  // namespace lockstep::node
