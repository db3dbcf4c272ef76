// Lag: how old a follower's applied state is, by its own clock alone. Each word of the leader says
// what is committed; once that is applied, the state is as new as the word was. Turns.
#pragma once

#include <deque>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::node {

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
