// Loads of database files and SQL dumps.
#include "sim/features/features.h"
#include "sim/features/loads/dump_loader.h"
#include "sim/features/loads/imports.h"
#include "sim/features/loads/last_load.h"
#include "sim/features/loads/loader.h"
#include "sim/machine/util/draws.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature loads_feature() {
  Feature feature{.name = "loads"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.loads || swarm.admin.imports; };
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    Rng loads = rng.derive("loads");
    swarm.loads = loads.chance(1, 4);
    swarm.staged_piece_bytes = one_of<std::size_t>(loads, {3'000, 10'000, 40'000});
  };
  feature.adapt = [](const Rng& rng, Swarm& swarm) {
    // The recovery drill needs the workload's tables, which an import replaces.
    swarm.admin.imports = !swarm.backups && rng.derive("imports").chance(1, 8);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.flag("final_imports", s.admin.imports);
    settings.number("restore_chunk_bytes", s.staged_piece_bytes, 1'000, kSettingMax);
    settings.flag("final_restore", s.loads);
  };
  feature.tunables = {
#include "sim/features/loads/tunables.inc"
  };
  feature.workloads = {
      {"invalid_restores", [](std::uint64_t, const Swarm& swarm) { return swarm.loads; },
       [](World& world, TimePoint until) { world.part<Loader>().start(until); }},
      // Generated SQL has step limits that no dump fits.
      {"sql_dumps",
       [](std::uint64_t, const Swarm& swarm) { return swarm.loads && !swarm.draws(Act::any); },
       [](World& world, TimePoint until) { world.part<DumpLoader>().start(until); }},
  };
  feature.finish = [](World& world) {
    if (world.swarm().loads) run_last_load(world);
    if (world.swarm().admin.imports && !world.violations().any()) run_imports(world);
  };
  return feature;
}

}  // namespace lockstep::sim
