#include "sim/run/setting_conflicts.h"

namespace lockstep::sim {

std::optional<SettingConflict> find_conflict(const Swarm& swarm) {
  const SimNetwork::Options& network = swarm.network;
  const Swarm::Discovery& discovery = swarm.discovery;
  if (network.delay_min > network.delay_max)
    return SettingConflict{"delay", "delay_min must not exceed delay_max"};
  if (network.bytes_per_second_min > network.bytes_per_second_max)
    return SettingConflict{"bandwidth", "bandwidth_min must not exceed bandwidth_max"};
  if (swarm.node.raft.heartbeat_interval >= swarm.node.raft.election_timeout)
    return SettingConflict{"election", "heartbeat must be shorter than election_timeout"};
  if (discovery.starts_partitioned && swarm.machines() < 2)
    return SettingConflict{"discovery", "discovery_partitioned requires at least two nodes"};
  if (discovery.mode == DiscoveryMode::dns &&
      (discovery.expect == 0 || discovery.expect > swarm.nodes))
    return SettingConflict{"discovery",
                           "discovery=1 requires discovery_expect from 1 to the number of voters"};
  return std::nullopt;
}

}  // namespace lockstep::sim
