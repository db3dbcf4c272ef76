#include "sim/features/client/client_programs.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "sim/features/client/client_network.h"
#include "sim/features/client/owner_faults.h"
#include "sim/features/client/program_runner.h"
#include "sim/features/sql/generated_programs.h"
#include "sim/features/sql/replay.h"
#include "sim/machine/util/draws.h"
#include "sim/world/life/transaction_settings.h"
#include "wire/cluster_version.h"

namespace lockstep::sim {
namespace real_client {
namespace {

// The last programs go on until one has committed after a claim, but within these numbers of
// faults.
constexpr unsigned kLastFaultsMin = 2;
constexpr unsigned kLastFaultsMax = 5;
constexpr unsigned kLastProgramsMax = 40;
constexpr Duration kLastProgramBound = seconds(300);

// One application process. Its connections share a Cluster, and so their sockets.
class Process {
 public:
  Process(World& world, Program program, std::uint64_t connections, Rng rng, TimePoint until)
      : node_timeout_(milliseconds(one_of(rng, {300, 1'000, 3'000}))),
        timeout_(milliseconds(one_of(rng, {500, 3'000, 30'000, 30'000}))),
        network_(world, rng.derive("network"), node_timeout_, timeout_, until),
        platform_(world, network_, rng.derive("platform")),
        cluster_({.hosts = draw_addresses(world, program),
                  .node_timeout = node_timeout_,
                  .own_commit = program == Program::shell,
                  .prefers_first =
                      program == Program::library && rng.derive("prefers first").chance(1, 4)},
                 platform_) {
    for (std::uint64_t i = 0; i < connections; ++i)
      generated::add_runner(world, runners_.emplace_back(world, platform_, cluster_, program,
                                                         timeout_, rng.derive("connection", i)));
  }

  [[nodiscard]] ProgramRunner& first_runner() { return runners_.front(); }

 private:
  // A claim needs a second address.
  std::vector<HostPort> draw_addresses(const World& world, Program program) {
    return program == Program::library && allows_claims(world.swarm())
               ? network_.draw_node_addresses(world.size())
               : network_.draw_addresses();
  }

  const Duration node_timeout_;
  const Duration timeout_;
  ClientNetwork network_;
  SimulatedPlatform platform_;
  client::Cluster cluster_;
  std::deque<ProgramRunner> runners_;
};

class Processes {
 public:
  Processes(World& world, TimePoint until)
      : world_(world), last_faults_(world, nullptr, world.rng().derive("last faults of owners")) {
    Rng rng = world.rng().derive("client programs");
    const bool has_shell = rng.chance(1, 2);
    all_.emplace_back(world, Program::library, has_shell ? 2 : 3, rng.derive("library"), until);
    if (has_shell) all_.emplace_back(world, Program::shell, 1, rng.derive("shell"), until);
    // The check of the generated programs must come later.
    if (world.swarm().kind() == SeedKind::safety && allows_claims(world.swarm()))
      world.final_checks.emplace(world.final_checks.begin(), [this] { run_last_programs(); });
  }

 private:
  // Among other faults, most claims meet a second one, or a commit that makes them stale. So some
  // programs run on the recovered cluster, where only the loss of their node disturbs them.
  void run_last_programs() {
    const auto settings = committed_settings(world_);
    if (!settings || settings->version < wire::kClaimsVersion || settings->concurrent_transactions)
      return;
    ProgramRunner& runner = all_.front().first_runner();
    const auto is_ready = [&] { return runner.is_idle() && world_.converged(); };
    unsigned programs = 0;
    for (unsigned faults = 0;
         faults < (world_.seen(Sign::claimed_program) > 0 ? kLastFaultsMin : kLastFaultsMax);
         ++faults) {
      for (last_faults_.allow(1, kNever); !last_faults_.is_done() && programs < kLastProgramsMax;
           ++programs) {
        if (!await(is_ready)) return;
        runner.run_programs(1, kNever);
        if (!await([&] { return runner.is_idle(); })) return;
      }
    }
    last_faults_.allow(0, {});
    await(is_ready);
  }

  bool await(const std::function<bool()>& is_ready) {
    if (world_.run_until(is_ready, kLastProgramBound)) return true;
    if (!world_.violations().any())
      world_.violations().report(world_.now(), "no progress",
                                 "a program of the real client has not ended, or the cluster has "
                                 "not recovered from the loss of its node: " +
                                     world_.progress_text());
    return false;
  }

  World& world_;
  OwnerFaults last_faults_;
  std::deque<Process> all_;
};

}  // namespace
}  // namespace real_client

void start_client_programs(World& world, TimePoint until) {
  start_generated_programs(world, until);
  expect_keys_on_streams(world);
  world.part<real_client::Processes>(until);
}

}  // namespace lockstep::sim
