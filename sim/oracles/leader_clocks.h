// Plain SQLite can reproduce a write only with the time that the leader gave it. LeaderClocks lets
// the oracles check that time first: it records what the simulated wall clock of each leader shows.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::sim {

class LeaderClocks {
 public:
  // The leader of `term` takes a step. `now` never decreases.
  void read(TimePoint now, Term term, WallTime wall);
  // A write that ran between `from` and `to` must have the time of a leader's clock in that span.
  // After its clock was set back, a leader may keep the latest time of its term. Returns what is
  // wrong with `stamp`, or "".
  [[nodiscard]] std::string objection(WallTime stamp, TimePoint from, TimePoint to) const;
  // Whether the leader of `term` may have taken a step at `time` or later.
  [[nodiscard]] bool has_led_since(Term term, TimePoint time) const;

 private:
  struct Reading {
    TimePoint at;  // The same clock shows the same time at any step in the next kResolution.
    WallTime wall;
    WallTime latest;  // Of its term so far.
  };
  static constexpr Duration kResolution = milliseconds(1);

  std::vector<Reading> readings_;
  std::map<Term, Reading> newest_;
};

}  // namespace lockstep::sim
