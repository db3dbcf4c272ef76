// Interactive transactions over Hrana.
#include <algorithm>
#include "sim/clients/drills/drills.h"
#include "sim/features/features.h"
#include "sim/features/transactions/c_api_drill.h"
#include "sim/features/transactions/hrana_clients.h"
#include "sim/features/transactions/program_workload.h"
#include "sim/features/transactions/queue_drill.h"
#include "sim/features/transactions/retry_drill.h"
#include "sim/features/transactions/slow_forwards.h"
#include "sim/machine/util/draws.h"
#include "sim/world/life/transaction_settings.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

namespace {

bool has_slow_forwards(std::uint64_t seed, const Swarm& swarm) {
  const bool forwards = swarm.hrana_clients || swarm.generated_programs ||
                        swarm.draws(Act::interactive_lists) || swarm.draws(Act::queue);
  return forwards && swarm.any_fault() && swarm.disturbed == Disturbed::anything &&
         Rng(seed).derive("slow forwards").chance(swarm.hrana_clients ? 3 : 2, 4);
}

void draw_interactive(Rng rng, Swarm& swarm) {
  // Generated SQL reads the whole schema, and its oracle does not follow the Hrana clients.
  swarm.hrana_clients = rng.chance(1, 3) && !swarm.draws(Act::any);
  if (swarm.hrana_clients) swarm.clients = std::min<std::size_t>(swarm.clients, 3);
  if (rng.chance(1, 12)) {
    swarm.weight_of(Act::interactive_lists) = one_of(rng, {40U, 150U});
    swarm.weight_of(Act::interactive_bank) = one_of(rng, {10U, 60U});
  } else if (!swarm.hrana_clients) {
    return;
  }
  draw_stream_settings(rng, swarm);
}

}  // namespace

Feature transactions_feature() {
  Feature feature{.name = "transactions"};
  feature.is_subject = [](const Swarm& swarm) {
    return swarm.hrana_clients || swarm.draws(Act::interactive_lists) || swarm.applications > 0;
  };
  feature.adapt = [](const Rng& rng, Swarm& swarm) {
    draw_interactive(rng.derive("interactive transactions"), swarm);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.weight("interactive_transaction_tables", s.weight_of(Act::interactive_lists));
    settings.flag("concurrent_transactions", s.concurrent_transactions);
    settings.flag("stream_foreign_keys", s.stream_foreign_keys);
    settings.flag("transaction_mode_switches", s.switches_transaction_mode);
    settings.time("transaction_idle_timeout", s.node.streams.idle_timeout, milliseconds(1));
    settings.time("transaction_timeout", s.node.streams.total_timeout, milliseconds(1));
    settings.time("read_idle_timeout", s.node.streams.read_idle_timeout, milliseconds(1));
    settings.time("stream_idle_timeout", s.node.streams.stream_idle_timeout, milliseconds(1));
    settings.number("streams_max", s.node.streams.streams_max, 1, kSettingMax);
    settings.number("read_transactions_max", s.node.streams.snapshots_max, 1, kSettingMax);
    settings.number("temp_streams_max", s.node.streams.connections_max, 1, kSettingMax);
    settings.number("recorded_read_bytes", s.node.streams.recorded_bytes_max, 1, kSettingMax);
  };
  feature.tunables = {
#include "sim/features/transactions/tunables.inc"
  };
  feature.tunables = mark_disruptive(feature.tunables, {"step_attempts_min"});
  feature.defences = {
#include "sim/features/transactions/defences.inc"
  };
  feature.workloads = {
      {"hrana_clients", [](std::uint64_t, const Swarm& swarm) { return swarm.hrana_clients; },
       [](World& world, TimePoint until) { world.part<HranaClients>().start(until); }},
      {"programs", has_program_workload,
       [](World& world, TimePoint until) { world.part<ProgramWorkload>().start(until); }},
      {"slow_forwards", has_slow_forwards, start_slow_forwards},
  };
  // These drills are short and can use the same cluster, so they share their seeds.
  feature.drills = {
      {"queue_drill", 10, 1,
       [](Rng& rng, Swarm& swarm) {
         swarm.drills.emplace("c_api_drill");
         vary_buffers(rng, swarm);
         vary_voters(rng, swarm);
         add_retry_drill(rng, swarm);
       },
       run_queue_drill},
      {"c_api_drill", 0, 1, nullptr, run_c_api_drill},
      {"retry_drill", 0, 2, nullptr, run_retry_drill},
  };
  return feature;
}

}  // namespace lockstep::sim
