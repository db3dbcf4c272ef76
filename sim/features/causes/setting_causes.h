// The causes that lie in a seed's settings: limits and timeouts far below those of production. A
// setting explains only the errors whose message names its subject. A timeout must also have passed
// by the simulator's clock.
#pragma once

#include <string_view>
#include <vector>

#include "base/time.h"
#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {

class World;
struct Swarm;

// For an error with this message, after its request has been at a node for `waited`.
[[nodiscard]] std::vector<CauseKind> causes_in_settings(World& world, std::string_view message,
                                                        Duration waited);
// Whether a client that sends nothing for `pause` can lose its transaction or its stream.
[[nodiscard]] bool is_idle_for_long(const Swarm& swarm, Duration pause);
// Tells the ledger from which length on the delay of a message or job is a cause.
void set_delay_thresholds(const Swarm& swarm, CauseLedger& ledger);

}  // namespace lockstep::sim
