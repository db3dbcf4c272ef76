#include "sim/features/client/client_programs.h"

#include <cstdint>
#include <deque>
#include <utility>

#include "sim/features/client/client_network.h"
#include "sim/features/client/program_runner.h"
#include "sim/features/sql/generated_programs.h"
#include "sim/features/sql/replay.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {
namespace real_client {
namespace {

// One application process. Its connections share a Cluster, and so their sockets.
class Process {
 public:
  Process(World& world, Program program, std::uint64_t connections, Rng rng, TimePoint until)
      : node_timeout_(milliseconds(one_of(rng, {300, 1'000, 3'000}))),
        timeout_(milliseconds(one_of(rng, {500, 3'000, 30'000, 30'000}))),
        network_(world, rng.derive("network"), node_timeout_, timeout_, until),
        platform_(world, network_, rng.derive("platform")),
        cluster_({.hosts = network_.draw_addresses(),
                  .node_timeout = node_timeout_,
                  .own_commit = program == Program::shell,
                  .prefers_first =
                      program == Program::library && rng.derive("prefers first").chance(1, 4)},
                 platform_) {
    for (std::uint64_t i = 0; i < connections; ++i)
      generated::add_runner(world, runners_.emplace_back(world, platform_, cluster_, program,
                                                         timeout_, rng.derive("connection", i)));
  }

 private:
  const Duration node_timeout_;
  const Duration timeout_;
  ClientNetwork network_;
  SimulatedPlatform platform_;
  client::Cluster cluster_;
  std::deque<ProgramRunner> runners_;
};

class Processes {
 public:
  Processes(World& world, TimePoint until) {
    Rng rng = world.rng().derive("client programs");
    const bool has_shell = rng.chance(1, 2);
    all_.emplace_back(world, Program::library, has_shell ? 2 : 3, rng.derive("library"), until);
    if (has_shell) all_.emplace_back(world, Program::shell, 1, rng.derive("shell"), until);
  }

 private:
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
