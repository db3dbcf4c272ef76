// The execution of SQL, which must give the results of plain SQLite.
#include <algorithm>
#include "sim/features/features.h"
#include "sim/features/sql/generated_programs.h"
#include "sim/features/sql/repeating_client.h"
#include "sim/features/sql/replay.h"
#include "sim/features/sql/response_check.h"
#include "sim/features/sql/vector_client.h"
#include "sim/machine/util/draws.h"
#include "sim/world/life/transaction_settings.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Small limits make spills and runs of entries common. A slow write lasts for a few pauses, which
// may be longer than a batch, the write time limit or a client's patience.
void draw_executor(Rng rng, Swarm& swarm) {
  sql::DatabaseOptions& database = swarm.node.database;
  database.overlay_pages = one_of<std::size_t>(rng, {1, 3, 2'048});
  database.entry_bytes = one_of<std::size_t>(rng, {100, 3'000, 512U << 10U, 512U << 10U});
  database.entry_pages = one_of<std::size_t>(rng, {1, 3, 1'024, 1'024});
  swarm.slow_writes_per_100 = one_of(rng, {0U, 20U, 80U});
  swarm.lanes.statement_pause_max = one_of(rng, {1, 20, 150}) * milliseconds(1);
}

void draw_sql_acts(const Rng& rng, Swarm& swarm) {
  swarm.reopens = rng.derive("reopens").chance(1, 4);
  // Rarely, and not for long: each change of the schema has SQLite parse all of it again,
  // everywhere.
  if (rng.derive("any request").chance(1, 30)) {
    swarm.safety = std::min<Duration>(swarm.safety, seconds(12));
    swarm.weight_of(Act::any) = 20;
    limit_generated_sql(swarm);
  }
  swarm.node.database.foreign_keys =
      rng.derive("foreign keys").chance(1, 2) && swarm.draws(Act::any);
}

// A slow client needs jobs that pause, and a response in many pieces.
void draw_scarcity(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 10) || !swarm.any_fault()) return;
  const auto step = one_of<std::uint64_t>(rng, {1, 50, 5'000});
  swarm.scarcity = {.step_bytes = step,
                    .light_bytes = one_of<std::uint64_t>(rng, {step, 1U << 20U, 1U << 20U})};
  swarm.lanes.pauses_per_1k = std::max(swarm.lanes.pauses_per_1k, 1U);
  swarm.node.database.part_bytes = swarm.node.database.whole_bytes = 1;
  swarm.answer_piece_bytes = 1;
  swarm.think_max = std::min<Duration>(swarm.think_max, milliseconds(100));
}

// The limit includes the time to replicate a run, and must let the set-up through.
void draw_write_timeout(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 2) || swarm.ballast_bytes > 0 || swarm.long_write_bytes > 0) return;
  const sql::DatabaseOptions& database = swarm.node.database;
  const bool is_slow = database.entry_pages < 1'024 || database.entry_bytes < (512U << 10U) ||
                       swarm.lanes.pauses_per_1k > 0;
  swarm.node.write_timeout = milliseconds(is_slow ? 1'500 : one_of(rng, {100, 400}));
}

void draw_generated_programs(Rng rng, Swarm& swarm) {
  // The SQL grammar reads and analyzes every table. Seeds with the Hrana clients are dear already.
  if (swarm.draws(Act::any) || !rng.chance(swarm.hrana_clients ? 2 : 9, 10)) return;
  swarm.generated_programs = true;
  if (swarm.hrana_clients) return;
  if (rng.chance(1, 2)) swarm.clients = std::min<std::size_t>(swarm.clients, 3);
  swarm.node.database.foreign_keys = rng.chance(1, 2);
  draw_stream_settings(rng, swarm);
}

}  // namespace

Feature sql_feature() {
  Feature feature{.name = "sql"};
  feature.is_subject = [](const Swarm& swarm) {
    return swarm.generated_programs || swarm.draws(Act::any);
  };
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    draw_executor(rng.derive("executor"), swarm);
    draw_sql_acts(rng, swarm);
    draw_scarcity(rng.derive("scarcity"), swarm);
  };
  feature.adapt = [](const Rng& rng, Swarm& swarm) {
    draw_write_timeout(rng.derive("write timeout"), swarm);
  };
  feature.extend = [](const Rng& rng, Swarm& swarm) {
    draw_generated_programs(rng.derive("generated programs in use"), swarm);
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
                !swarm.expires_keys && Rng(seed).derive("repeated requests").chance(1, 8);
       },
       start_repeating_client},
      {"vector_searches",
       [](std::uint64_t seed, const Swarm& swarm) {
         return swarm.generated_programs && Rng(seed).derive("uses vector indexes").chance(1, 6);
       },
       start_vector_client},
  };
  feature.perform = [](World& world, Act act, std::size_t node) {
    if (act == Act::evolve) send_generated_schema_change(world, node);
    if (act == Act::order) send_generated_write(world, node);
  };
  feature.attach = watch_responses;
  feature.check = judge_replay;
  return feature;
}

}  // namespace lockstep::sim
