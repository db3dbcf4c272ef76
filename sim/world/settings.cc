#include "sim/world/settings.h"
#include <array>
#include <ranges>
#include <string>
#include "base/check.h"
#include "sim/world/feature.h"

namespace lockstep::sim {

PlanSettings::PlanSettings(Swarm& swarm) {
  add_cluster(swarm);
  add_network(swarm);
  add_machines(swarm);
  for (const Feature& feature : all_features())
    if (feature.declare != nullptr) feature.declare(*this, swarm);
  add_tunables(swarm);
}

void PlanSettings::add_cluster(Swarm& s) {
  add(
      "early_setup", 0, kSettingTimeMax.count(),
      [&s] { return s.faults_from_start ? (s.safety / 2).count() : 0; },
      [&s](std::int64_t value) {
        s.faults_from_start = value > 0;
        s.safety = 2 * Duration(value);
      });
  all_.back().is_duration = true;
  time("unknown_peer_search_max", s.node.unknown_peer_search_max);
  weight("second_cluster", s.weight_of(Fault::trade_address));
  weight("full_disks", s.weight_of(Fault::full_disk));
  for (const Feature& feature : all_features())
    for (const std::string_view name : std::views::transform(feature.drills, &DrillRow::name))
      add(
          name, 0, 1, [&s, name] { return s.drills.contains(name); },
          [&s, name](std::int64_t value) {
            s.drills.erase(std::string(name));
            if (value != 0) s.drills.emplace(name);
          });
  // Plans of 0.4.0 have this setting. It names no drill, so they are safety runs.
  add("final_drills", 0, 1, [] { return 0; }, [](std::int64_t) {});
}

void PlanSettings::add_network(Swarm& s) {
  SimNetwork::Options& n = s.network;
  time("delay/delay_min", n.delay_min);
  time("delay/delay_max", n.delay_max);
  time("link_round_trip_max", n.round_trip_max);
  flag("in_order", n.in_order);
  number("stragglers/stragglers_per_10k", n.straggler_per_10k, 0, 10'000);
  time("straggler_max", n.straggler_max);
  number("message_loss/message_loss_per_10k", n.loss_per_10k, 0, 10'000);
  number("duplicates/duplicates_per_10k", n.double_per_10k, 0, 10'000);
  number("late_messages/late_messages_per_10k", n.late_per_10k, 0, 10'000);
  number("bandwidth/bandwidth_min", n.bytes_per_second_min, 0, kSettingMax);
  number("bandwidth/bandwidth_max", n.bytes_per_second_max, 0, kSettingMax);
  number("bandwidth/chunk_bytes", s.node.piece_bytes, 100, kSettingMax);
}

void PlanSettings::add_machines(Swarm& s) {
  time("sync_max", s.disk_speed.sync_max, s.disk_speed.sync_min);
  number("drift/drift_ppm_max", s.drift_ppm_max, 0, 500'000);
  number("read_workers", s.lanes.read_lanes, 1, 64);
  number("long_read_workers", s.lanes.long_read_lanes, 1, 64);
  number("overflow_read_workers", s.lanes.overflow_read_lanes, 0, 64);
  time("worker_delay_max", s.lanes.start_delay_max);
  number("preemption/preemptions_per_1k", s.lanes.pauses_per_1k, 0, 1'000);
  number("preemption/read_preemptions_per_1k", s.lanes.read_pauses_per_1k, 0, 1'000);
  time("preemption/preemption_max", s.lanes.pause_max);
  time("statement_pause_max", s.lanes.statement_pause_max);
  for (const auto& [name, member] :
       {std::pair("memory_pressure/memory_step_bytes", &sql::MemoryBudget::Grain::step_bytes),
        {"memory_pressure/memory_light_bytes", &sql::MemoryBudget::Grain::light_bytes}})
    add(
        name, 1, kSettingMax,
        [&s, member] { return s.scarcity ? static_cast<std::int64_t>(*s.scarcity.*member) : 0; },
        [&s, member](std::int64_t value) {
          if (!s.scarcity) s.scarcity.emplace();
          *s.scarcity.*member = static_cast<std::uint64_t>(value);
        });
  constexpr std::array<std::string_view, kRefusals> kErrors = {
      "unreadable_blocks", "full_on_overwrite", "full_on_create",
      "full_on_rename",    "full_on_sync",      "full_on_directory_sync"};
  // The others are not switches of the disk, but steps of the plan.
  for (std::size_t i = 0; !kErrors[i].empty(); ++i)
    add(
        kErrors[i], 1, 1, [&s, i] { return s.refusals.has(static_cast<Refusal>(i)); },
        [&s, i](std::int64_t) { s.refusals.add(static_cast<Refusal>(i)); });
  flag("lost_writes", s.loses_writes);
  flag("misdirected_writes", s.misplaces_writes);
  flag("garbled_sectors", s.garbles_overwrites);
  flag("steady_power", s.steady_power);
  number("damaged_nodes_max", s.damaged_max, 1, kPlanNodesMax);
}

// A tunable with its production value reads as -1, which is in no range.
void PlanSettings::add_tunables(Swarm& s) {
  for (const TunableRow& row : tunable_rows()) {
    CHECK(find(row.name) == nullptr);
    add(
        row.name, row.min, row.max,
        [&s, &row] {
          const auto found = s.tunables.find(row.name);
          return found == s.tunables.end() ? -1 : found->second;
        },
        [&s, &row](std::int64_t value) { s.tunables[std::string(row.name)] = value; });
    all_.back().is_duration = row.is_duration;
  }
}

}  // namespace lockstep::sim
