// The execution of SQL, which must give the results of plain SQLite.
#include "sim/features/features.h"
#include "sim/features/sql/generated_programs.h"
#include "sim/features/sql/repeating_client.h"
#include "sim/features/sql/replay.h"
#include "sim/features/sql/response_check.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature sql_feature() {
  Feature feature{.name = "sql"};
  feature.is_subject = [](const Swarm& swarm) {
    return swarm.generated_programs || swarm.draws(Act::any) || swarm.draws(Act::order) ||
           swarm.draws(Act::evolve);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.time("write_timeout", s.node.write_timeout, milliseconds(1));
    settings.number("cache_pages", s.node.database.cache_pages, 1, kSettingMax);
    settings.number("overlay_pages", s.node.database.overlay_pages, 1, kSettingMax);
    settings.number("entries/entry_bytes", s.node.database.entry_bytes, 100, kSettingMax);
    settings.number("entries/entry_pages", s.node.database.entry_pages, 1, kSettingMax);
    settings.number("results/result_part_bytes", s.node.database.part_bytes, 1, kSettingMax);
    settings.number("results/result_whole_bytes", s.node.database.whole_bytes, 1, kSettingMax);
    settings.number("results/response_chunk_bytes", s.answer_piece_bytes, 1, kSettingMax);
    settings.flag("foreign_keys", s.node.database.foreign_keys);
    settings.weight("schema_change_tables", s.weight_of(Act::evolve));
    settings.weight("generated_sql_tables", s.weight_of(Act::any));
    settings.weight("generated_transaction_tables", s.weight_of(Act::order));
  };
  feature.tunables = {
#include "sim/features/sql/tunables.inc"
  };
  feature.tunables = mark_disruptive(feature.tunables, {"forwarded_requests_max"});
  feature.workloads = {
      {"generated_programs",
       [](std::uint64_t, const Swarm& swarm) { return swarm.generated_programs; },
       start_generated_programs, "session_clients"},
      {"repeated_requests",
       [](std::uint64_t seed, const Swarm& swarm) {
         return swarm.generated_programs && swarm.node.versions.max >= wire::kLatencyVersion &&
                Rng(seed).derive("repeated requests").chance(1, 3);
       },
       start_repeating_client},
  };
  feature.attach = watch_responses;
  feature.check = judge_replay;
  return feature;
}

}  // namespace lockstep::sim
