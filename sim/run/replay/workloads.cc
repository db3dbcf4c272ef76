#include "sim/run/replay/workloads.h"

#include <array>

#include "base/check.h"
#include "sim/clients/hrana/repeating_client.h"
#include "sim/clients/hrana/slow_forwards.h"
#include "sim/clients/queued.h"
#include "sim/features/sql/generated_programs.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kInvalidRestores = "invalid_restores";
constexpr std::string_view kAdminRequests = "admin_requests";
constexpr std::string_view kLeaderTransfers = "leader_transfers";
constexpr std::string_view kSqlDumps = "sql_dumps";
constexpr std::string_view kExpiringKeys = "expiring_keys";
constexpr std::string_view kHranaClients = "hrana_clients";
constexpr std::string_view kPrograms = "programs";
constexpr std::string_view kChangeFeed = "change_feed";
constexpr std::string_view kAvailabilityProbe = "availability_probe";
constexpr std::string_view kQueueCancellations = "queue_cancellations";
constexpr std::string_view kSlowForwards = "slow_forwards";
constexpr std::string_view kRepeatedRequests = "repeated_requests";
// Plans of 0.4.0 have this name for the generated programs.
constexpr std::string_view kSessionClients = "session_clients";
constexpr std::array kWorkloadNames = {
    kInvalidRestores, kAdminRequests,  kLeaderTransfers,   kSqlDumps,        kExpiringKeys,
    kHranaClients,    kChangeFeed,     kAvailabilityProbe, kPrograms,        kQueueCancellations,
    kSlowForwards,    kSessionClients, kGeneratedPrograms, kRepeatedRequests};

}  // namespace

std::span<const std::string_view> Workloads::names() {
  return kWorkloadNames;
}

std::vector<std::string_view> Workloads::wanted_by(std::uint64_t seed, const Swarm& swarm) {
  std::vector<std::string_view> wanted;
  if (swarm.loads) wanted.push_back(kInvalidRestores);
  // Generated SQL has step limits that no dump fits.
  if (swarm.loads && !swarm.draws(Act::any)) wanted.push_back(kSqlDumps);
  if (swarm.admin.requests) wanted.push_back(kAdminRequests);
  if (swarm.admin.requests && swarm.draws(Fault::hand_over)) wanted.push_back(kLeaderTransfers);
  if (swarm.expires_keys) wanted.push_back(kExpiringKeys);
  if (swarm.hrana_clients) wanted.push_back(kHranaClients);
  if (has_program_workload(seed, swarm)) wanted.push_back(kPrograms);
  if (swarm.changes.enabled) wanted.push_back(kChangeFeed);
  if (swarm.disturbed != Disturbed::anything) wanted.push_back(kAvailabilityProbe);
  if (swarm.draws(Act::queue) && swarm.disturbed == Disturbed::anything &&
      Rng(seed).derive("queue cancellations").chance(1, 4))
    wanted.push_back(kQueueCancellations);
  const bool forwards = swarm.hrana_clients || swarm.generated_programs ||
                        swarm.draws(Act::interactive_lists) || swarm.draws(Act::queue);
  if (forwards && swarm.any_fault() && swarm.disturbed == Disturbed::anything &&
      Rng(seed).derive("slow forwards").chance(swarm.hrana_clients ? 3 : 2, 4))
    wanted.push_back(kSlowForwards);
  if (swarm.generated_programs) wanted.push_back(kGeneratedPrograms);
  if (swarm.generated_programs && swarm.node.versions.max >= wire::kLatencyVersion &&
      Rng(seed).derive("repeated requests").chance(1, 3))
    wanted.push_back(kRepeatedRequests);
  return wanted;
}

void Workloads::start(std::string_view name, TimePoint until) {
  if (name == kSessionClients) name = kGeneratedPrograms;
  for (const auto& feature : features_)
    if (feature->workload() == name) return feature->start(world_, until);
  if (name == kInvalidRestores) return loader_.start(until);
  if (name == kAdminRequests) return admin_client_.start(until);
  if (name == kLeaderTransfers) return admin_client_.start_transfers(until);
  if (name == kSqlDumps) return dump_loader_.start(until);
  if (name == kAvailabilityProbe) return probe_.start(until);
  if (name == kHranaClients) return hrana_clients_.start(until);
  if (name == kPrograms) return programs_.start(until);
  if (name == kChangeFeed) return change_client_.start(until);
  if (name == kQueueCancellations) return start_queue_cancellations(world_, until);
  if (name == kSlowForwards) return start_slow_forwards(world_, until);
  if (name == kRepeatedRequests) return start_repeating_client(world_, until);
  CHECK(name == kExpiringKeys);
  key_sender_.start(until);
}

void Workloads::finish() {
  for (const auto& check : world_.final_checks)
    if (!world_.violations().any()) check();
  for (const auto& feature : features_)
    if (!world_.violations().any()) feature->finish(world_);
}

}  // namespace lockstep::sim
