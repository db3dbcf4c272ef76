// The operator who turns on the cluster settings for transactions that a swarm asks for. The
// request is repeated until a leader has committed it, and waits for cluster version 2.
#pragma once

#include <cstddef>
#include <optional>

#include "node/common/settings.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

class World;

// Nullopt while there is no leader, or its newest settings are not committed.
[[nodiscard]] std::optional<node::ClusterSettings> committed_settings(const World& world);

// Does nothing if the swarm has the default settings. `world` outlives its events.
void apply_transaction_settings(World& world);
// Turns concurrent mode on or off within 20 ms, so that the change meets the transactions that
// begin now. It ignores the response. `rng` outlives that time.
void switch_transaction_mode_soon(World& world, Rng& rng);

// Swarm::stream_foreign_keys counts only if the cluster is at version 2 from its start, because the
// oracles must know the setting of every stream.
[[nodiscard]] bool has_stream_foreign_keys(const Swarm& swarm);
// Whether the leader has committed the value of has_stream_foreign_keys().
[[nodiscard]] bool are_stream_foreign_keys_settled(const World& world);

// Draws these settings and the limits of streams, for a swarm that has a Hrana workload.
void draw_stream_settings(Rng& rng, Swarm& swarm);

}  // namespace lockstep::sim
