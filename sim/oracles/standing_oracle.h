// StandingOracle: which node may answer a read that no round confirms. The rows are of some
// committed state in any case, and no history tells more: what `weak`, `auto` and a bound on
// freshness promise is said of the node that answers. It leads, and a majority follows it; or it
// has heard its leader lately, and has applied all that it knows to be committed.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class StandingOracle {
 public:
  // `patience`: by then a leader that nobody follows has found that out.
  // `violations` outlives it.
  StandingOracle(Violations& violations, std::size_t machines, Duration patience)
      : violations_(violations), patience_(patience), seen_(machines) {}

  // A process of the machine begins: it has led nobody, and heard nobody.
  void recovered(TimePoint now, std::size_t machine) {
    seen_[machine] = {};
    seen_[machine].began = now;
  }
  void after_step(TimePoint now, const Machine& machine);
  // After that. A leader that nobody follows has to step down, whether it is asked anything or not.
  void check_leader(TimePoint now, const Machine& machine);

  // What a client asks one machine for; the rest is filled in by ask().
  struct Asked {
    bool weak = false;     // or `auto`; else `none`
    Duration freshness{};  // of a read at `none`; zero: any age
    bool strict = false;
    bool may_be_long = false;  // then a follower reads for its leader
    TimePoint at{};
    TimePoint own{};  // the same by the machine's clock
    bool alone = false;
    std::uint64_t start = 0;
    LogIndex members{};
    std::vector<LogIndex> applied = {};  // by each machine, if it may be long
  };
  [[nodiscard]] Asked ask(TimePoint now, const Machine& machine, Asked asked) const;
  // Why the machine should not have answered that from its own state; nothing: it might.
  [[nodiscard]] std::optional<std::string> objection(const Machine& machine,
                                                     const Asked& asked) const;

 private:
  struct Seen {
    TimePoint began{};  // its process
    LogIndex applied{};
    std::optional<TimePoint> led;  // after the last step in which it did
    // What it knew to be committed and has not applied, and since when by its own clock.
    std::deque<std::pair<LogIndex, TimePoint>> owed;
    std::optional<TimePoint> heard;        // its leader, by its own clock
    std::optional<TimePoint> leads_since;  // these members, by its own clock
    LogIndex members{};
    TimePoint looked{};
    unsigned alone = 0;  // at so many looks in a row
  };
  [[nodiscard]] bool is_as_new_as_a_leader(const Machine& machine, const Asked& asked) const;
  [[nodiscard]] bool is_alone(const Machine& machine) const;

  Violations& violations_;
  const Duration patience_;
  std::vector<Seen> seen_;
};

}  // namespace lockstep::sim
