// Tells the oracles of a World when a fault or a transfer limits what they can expect, and when
// they can expect everything again.
#include <algorithm>
#include <string>
#include <variant>

#include "sim/world/world.h"

namespace lockstep::sim {

// Call this only while the node runs: a repair may have removed the damaged file, and not yet have
// replaced it. Scripted tests also damage disks in ways that SimDisk does not track.
void World::forget_mended_damage(std::size_t number) {
  Life& life = lives_[number];
  if (!life.rotten || !swarm_.asks_for_grounds) return;
  SimDisk& disk = machines_[number]->disk();
  if (disk.take_damage_was_read()) life.has_read_damage = true;
  life.rotten = disk.has_damage();
  life.database_rotten =
      life.database_rotten &&
      (disk.has_damage("db.sqlite") || disk.has_damage("sums-") || disk.has_damage("manifest"));
}

void World::resume_oracles(const Machine& machine) {
  const std::size_t number = machine.number();
  Life& life = lives_[number];
  const bool awaits_recovery = raft_oracle_->allows_recovery();
  forget_mended_damage(number);
  if (life.repair_was_cut) {
    const auto is_repairable = [](const std::string& name) { return name != "db.sqlite-wal"; };
    life.repair_was_cut = std::ranges::any_of(machines_[number]->disk().unsynced(), is_repairable);
  }
  // Every node has the leader's whole log, so nothing is left of a rollback or a forced recovery.
  if (!(life.rolled_back || awaits_recovery) || !could_go_back(number)) return;
  const raft::Core& core = machines_[*leader()]->node().core();
  if (core.fallen().empty()) life.rolled_back = false;
  const auto still_recovers = [this](const auto& each) {
    return is_recovering(each->number()) || each->node().core().is_recovering();
  };
  if (awaits_recovery && std::ranges::none_of(machines_, still_recovers))
    raft_oracle_->recovery_ended(core.commit());
}

}  // namespace lockstep::sim
