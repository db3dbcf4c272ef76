// Users, permissions, status pages and the requests of operators.
#include "sim/clients/drills/drills.h"
#include "sim/features/admin/admin_client.h"
#include "sim/features/admin/health_oracle.h"
#include "sim/features/admin/join_oracle.h"
#include "sim/features/admin/statistics_oracle.h"
#include "sim/features/admin/users.h"
#include "sim/features/features.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature admin_feature() {
  Feature feature{.name = "admin"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.admin.requests; };
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    swarm.admin.users = rng.derive("users").chance(1, 8);
    swarm.admin.requests = swarm.admin.users || rng.derive("admin requests").chance(1, 8);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) { settings.flag("users", s.admin.users); };
  feature.workloads = {
      {"admin_requests", [](std::uint64_t, const Swarm& swarm) { return swarm.admin.requests; },
       [](World& world, TimePoint until) { world.part<AdminClient>().start(until); }},
      {"leader_transfers",
       [](std::uint64_t, const Swarm& swarm) {
         return swarm.admin.requests && swarm.draws(Fault::hand_over);
       },
       [](World& world, TimePoint until) { world.part<AdminClient>().start_transfers(until); }},
  };
  feature.drills = {
      {"statistics_drill", 20, 1, vary_sizes, run_statistics_drill},
  };
  feature.attach = [](World& world) {
    watch_health_checks(world);
    SimUsers* const users = users_of(world);
    if (users == nullptr) return;
    world.clients().on_send = &SimUsers::sign;
    const auto configure = [users](std::size_t machine, auto& options) {
      users->configure(machine, options);
    };
    world.on_node_options.listen(configure);
    world.on_handler_options.listen(configure);
    if (world.swarm().keeps_history) world.part<JoinOracle>();
  };
  feature.recovered = inspect_all_statistics;
  return feature;
}

}  // namespace lockstep::sim
