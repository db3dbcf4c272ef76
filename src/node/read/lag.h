// Lag: how old a follower's applied state is, by its own clock alone. Each word of the leader says
// what is committed; once that is applied, the state is as new as the word was. Turns.
#pragma once

#include <deque>
#include <optional>

#include "base/ids.h"
#include "base/instruments.h"
#include "base/time.h"

namespace lockstep::node {

// A follower whose state is older than this leaves streams and linearizable reads to the leader.
inline constexpr Tunable<Duration> kLagLimit{"read_lag_limit", seconds(1)};

// Whether a linearizable read on a follower would wait much longer than on the leader. `contact` is
// its last contact with a leader, and `current` is its Lag::current_at().
inline bool is_lagging(std::optional<TimePoint> contact, std::optional<TimePoint> current) {
  return contact && (!current || *contact - *current > kLagLimit());
}

class Lag {
 public:
  // A leader says `now` that all up to `commit` is committed.
  void told(TimePoint now, LogIndex commit, LogIndex applied);
  // The last time at which nothing beyond `applied` was said to be; nothing: there was none.
  [[nodiscard]] std::optional<TimePoint> current_at(LogIndex applied) const;

 private:
  struct Word {
    LogIndex commit;
    TimePoint at;
  };
  // Both ascend. Bounded: what is left out makes a state seem older than it is.
  std::deque<Word> words_;
};

}  // namespace lockstep::node
