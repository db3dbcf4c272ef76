// The causes that lie in short timeouts. A timeout explains only the errors whose message names its
// subject, and it must have passed by the simulator's clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"
#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {

struct Swarm;

// How a request has waited until its error.
struct Wait {
  Duration of_request{};
  Duration of_transaction{};          // Since SeenError::since.
  std::optional<Duration> timeout{};  // The request's own parameter.
  bool is_queued = false;
  bool had_rivals = false;  // Other entries were committed meanwhile, or a transaction was open.
};

// Returns the cause of an error with this message, if a timeout explains it.
[[nodiscard]] std::optional<CauseKind> cause_in_timeouts(const Swarm& swarm,
                                                         std::string_view message,
                                                         const Wait& wait);
// Whether a client that sends nothing for `pause` can lose its transaction or its stream.
[[nodiscard]] bool is_idle_for_long(const Swarm& swarm, Duration pause);
// Whether the message may be that of a node that has forgotten why it has closed a stream.
[[nodiscard]] bool may_hide_reason(const Swarm& swarm, std::string_view message);
// From this length on, the delay of a message or job is a cause.
[[nodiscard]] Duration delay_threshold(const Swarm& swarm);
void set_delay_thresholds(const Swarm& swarm, CauseLedger& ledger);
// Returns nullopt if the tunable has its production value.
[[nodiscard]] std::optional<std::int64_t> varied_value(const Swarm& swarm,
                                                       std::string_view tunable);

}  // namespace lockstep::sim
