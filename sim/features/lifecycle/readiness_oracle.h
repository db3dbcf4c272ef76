// ReadinessOracle judges when a node that has been ready may and must stop being so. A follower is
// unready only after it has applied nothing for 10 s while a leader has applied more, it is unready
// soon after that, and a leader stays ready. The oracle compares the applied indexes of all
// machines itself. It needs a network that delivers messages, and a look about every 100 ms.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/instruments.h"
#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

// The default is that of "Readiness" in docs/operations/monitoring.md.
inline constexpr Tunable<Duration> kUnreadyAfter{"ready_stall_timeout", seconds(10)};

class ReadinessOracle {
 public:
  // `violations` outlives the oracle.
  ReadinessOracle(Violations& violations, std::size_t machines)
      : violations_(violations), seen_(machines) {}

  // `leader` is the machine that leads in the highest term, or null. Both must be running.
  void look(TimePoint now, const Machine& machine, const Machine* leader);

 private:
  // All times are on the machine's own clock.
  struct Seen {
    std::uint64_t start = 0;
    bool was_ready = false;
    LogIndex applied{};
    Term term{};
    // Since when, with `applied` unchanged, any leader has applied more, and the leader of `term`.
    std::optional<TimePoint> behind_any{};
    std::optional<TimePoint> behind_present{};
    std::optional<TimePoint> unexplained{};  // Since when it has been unready without a cause.
  };
  static void follow(Seen& seen, const Machine& machine, const Machine* leader);

  Violations& violations_;
  std::vector<Seen> seen_;
};

}  // namespace lockstep::sim
