#include "sim/run/recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/final/finale.h"
#include "sim/clients/requests.h"
#include "sim/world/feature.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRecoveryBound = seconds(90);
constexpr Duration kRecoveryAttempt = seconds(10);
// Workers still interleave, but no longer hold a request up.
constexpr Duration kHealthyPauseMax = milliseconds(1);
// Timers, such as those of backups and the webhook, append less often than this.
constexpr Duration kQuietLogSpan = milliseconds(400);

bool report_stall(World& world, const std::string& what) {
  world.violations().report(world.now(), "no progress",
                            fmt::format("{} for {} s after all faults were healed: {}", what,
                                        kRecoveryBound / seconds(1), world.progress_text()));
  return false;
}

// The write needs no table, because the set-up may not have succeeded yet.
bool commit_through(World& world, std::size_t machine) {
  const api::Request request =
      http_request("POST", "/db/execute", R"(["DROP TABLE IF EXISTS recovery_probe"])");
  for (const TimePoint end = world.now() + kRecoveryBound;
       world.now() < end && !world.violations().any(); world.run_for(milliseconds(100))) {
    if (world.is_lost(machine)) return true;
    auto response = world.ask(machine, request, kRecoveryAttempt);
    if (response &&
        read_answer({Fate::answered, std::move(*response)}).outcome == check::Outcome::ok)
      return true;
  }
  return report_stall(world, "a write kept failing on " + world.machine(machine).name());
}

bool await_quiet_log(World& world) {
  for (const TimePoint end = world.now() + kRecoveryBound;
       world.now() < end && !world.violations().any();) {
    const std::size_t before = world.raft_oracle().committed().size();
    world.run_for(std::max(kQuietLogSpan, world.clients().last_arrival() - world.now()));
    if (world.raft_oracle().committed().size() == before) return converge(world, kRecoveryBound);
  }
  return report_stall(world, "the log kept growing without clients");
}

void restart_with_production_limits(World& world) {
  world.trace().emit(EventKind::heal, "limits", Trace::kCluster);
  for (std::size_t i = 0; i < world.size(); ++i) world.crash(i, {}, milliseconds(1));
  world.instruments().reset_disruptive();
  const node::NodeOptions production;
  node::NodeOptions& limits = world.node_limits();
  limits.pending_bytes_max = production.pending_bytes_max;
  limits.pending_reads_max = production.pending_reads_max;
  limits.apply_timeout = production.apply_timeout;
  limits.write_timeout = production.write_timeout;
  limits.wal_bytes_max = production.wal_bytes_max;
}

}  // namespace

bool recover_from_faults(World& world) {
  for (std::size_t i = 0; i < world.size(); ++i)
    world.machine(i).limit_worker_pauses(kHealthyPauseMax);
  if (!converge(world, kRecoveryBound)) return false;
  for (std::size_t i = 0; i < world.size(); ++i)
    if (!commit_through(world, i)) return false;
  if (!await_quiet_log(world)) return false;
  for (const Feature& feature : all_features())
    if (feature.recovered != nullptr && !world.violations().any()) feature.recovered(world);
  if (world.swarm().kind() == SeedKind::safety && converge(world, kRecoveryBound))
    restart_with_production_limits(world);
  return !world.violations().any();
}

}  // namespace lockstep::sim
