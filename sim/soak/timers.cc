#include "sim/soak/timers.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>

#include "sim/clients/hrana/codec.h"
#include "sim/machine/util/excluded.h"
#include "storage/meta/slots.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDocumentedProbation = std::chrono::hours(24);
constexpr Duration kProbationWait = seconds(1);
constexpr Duration kDocumentedStreamIdle = std::chrono::minutes(10);

void check_scrubs(AgedCluster& cluster, std::size_t machine) {
  const Duration interval = cluster.world.swarm().node.scrub_interval;
  const Duration uptime = cluster.now() - cluster.opened_at(machine);
  // The first pass starts within 6 % of the interval.
  const Duration first = (interval * 6 / 100) + kTimerSlack;
  const auto least = uptime < first ? 0 : 1 + ((uptime - first) / (interval + kTimerSlack));
  const auto most = 1 + (uptime / interval);
  const Machine& host = cluster.world.machine(machine);
  // The node's own counters say when VACUUM, PRAGMA optimize and scrubs ran. A reported VACUUM must
  // have raised the schema version, and the last scrub must repair a corrupt vote. Nothing confirms
  // PRAGMA optimize.
  static_assert(excluded("the maintenance counters of an aged node"));
  const auto passes = static_cast<std::int64_t>(host.node().status().scrub.passes);
  cluster.expect("maintenance did not run", least <= passes && passes <= most,
                 "{} has scrubbed its files {} times in {} hours, and expected are {} to {}",
                 host.name(), passes, uptime / std::chrono::hours(1), least, most);
}

// Returns the next baton, or an empty string if the request has failed.
std::string use_stream(AgedCluster& cluster, const std::string& baton,
                       const hrana::Operation& operation) {
  const hrana::Call call{
      .endpoint = hrana::Call::Endpoint::v2, .baton = baton, .operations = {operation}};
  const auto response = cluster.world.ask(cluster.leader(), hrana::encode_call(call));
  if (!cluster.expect("request never answered", response.has_value(),
                      "a Hrana request got no response"))
    return "";
  const Result<hrana::Reply> reply = hrana::decode_reply(call, *response);
  if (!cluster.expect("Hrana protocol violated", reply.has_value(), "{}",
                      reply ? "" : reply.error().text))
    return "";
  return reply->status == 200 && reply->first_error() == nullptr ? reply->baton : "";
}

}  // namespace

void check_maintenance(AgedCluster& cluster) {
  for (const auto& [statement, interval, sql] :
       {std::tuple(AgedCluster::vacuum, cluster.profile.vacuum_interval, "VACUUM"),
        std::tuple(AgedCluster::optimize, cluster.profile.optimize_interval, "PRAGMA optimize")}) {
    if (interval == Duration{}) continue;
    // Runs move to multiples of the interval, which can add half of it.
    static_assert(excluded("the maintenance counters of an aged node"));
    const Duration since = cluster.now() - cluster.last_run(statement);
    cluster.expect("maintenance did not run", since <= (interval * 3 / 2) + kTimerSlack,
                   "{} has not run for {} hours, and its interval is {} hours", sql,
                   since / std::chrono::hours(1), interval / std::chrono::hours(1));
  }
  for (std::size_t i = 0; i < cluster.world.size(); ++i)
    if (cluster.world.machine(i).running()) check_scrubs(cluster, i);
}

// A VACUUM increments the schema version.
void VacuumWitness::check(AgedCluster& cluster) {
  const auto row = cluster.query("PRAGMA schema_version");
  if (!row) return;
  // A VACUUM is reported shortly after its commit.
  if (read_at_ && cluster.last_run(AgedCluster::vacuum) > *read_at_ + std::chrono::minutes(1))
    cluster.expect("maintenance did not run", row->at(0) > schema_version_,
                   "a node has reported a VACUUM, but the schema version is still {}", row->at(0));
  schema_version_ = row->at(0);
  read_at_ = cluster.now();
}

// Only a scrub reads the vote file of a running node.
void check_scrub_repairs(AgedCluster& cluster, const std::function<void(Duration)>& idle) {
  World& world = cluster.world;
  for (std::size_t i = 0; i < world.size(); ++i)
    world.machine(i).disk().flip_bit("vote", i % 2 * storage::kSlotBytes, 0);
  const Duration interval = world.swarm().node.scrub_interval;
  idle(interval + (2 * kTimerSlack));
  for (std::size_t i = 0; i < world.size() && cluster.ok(); ++i) {
    const std::string vote = world.machine(i).disk().contents("vote").value_or("");
    cluster.expect("maintenance did not run",
                   vote.substr(i % 2 * storage::kSlotBytes).starts_with("LockVote"),
                   "{} has not repaired a corrupt copy of its vote within {} hours",
                   world.machine(i).name(), interval / std::chrono::hours(1));
  }
}

// Stored SQL exists only in a node's memory. The baton of the other stream holds its whole state.
void check_stream_expiry(AgedCluster& cluster) {
  constexpr Duration kMargin = std::chrono::minutes(1);
  const hrana::Statement select{.sql = "SELECT 1"};
  const hrana::Operation store{
      .kind = hrana::Operation::Kind::store_sql, .sql_id = 1, .sql = select.sql};
  const hrana::Operation run_stored{.steps = {{.statement = select, .sql_id = 1}}};
  const hrana::Operation run_text{.steps = {{.statement = select}}};
  const std::string portable = use_stream(cluster, "", run_text);
  std::string baton = use_stream(cluster, "", store);
  if (!cluster.expect("unexpected response", !baton.empty() && !portable.empty(),
                      "a Hrana stream could not be opened"))
    return;
  cluster.idle(kDocumentedStreamIdle - kMargin);
  baton = use_stream(cluster, baton, run_stored);
  if (!cluster.expect("data deleted before its retention ended", !baton.empty(),
                      "a Hrana stream was closed after 9 idle minutes"))
    return;
  cluster.idle(kDocumentedStreamIdle + kMargin);
  const bool is_closed = use_stream(cluster, baton, run_stored).empty();
  cluster.expect("data kept beyond its retention", is_closed,
                 "a Hrana stream still has its stored SQL after 11 idle minutes");
  const bool continues = !use_stream(cluster, portable, run_text).empty();
  cluster.expect("data deleted before its retention ended", continues,
                 "a Hrana stream without stored SQL cannot continue after 20 idle minutes");
}

void check_probation(AgedCluster& cluster, Duration longest_uptime) {
  World& world = cluster.world;
  const TimePoint start = world.now();
  world.start_machine(0);
  world.run_until([&world] { return world.leader().has_value(); }, 10 * kProbationWait);
  const Duration waited = world.now() - start;
  const auto uptime_hours = longest_uptime / std::chrono::hours(1);
  if (longest_uptime < kDocumentedProbation)
    cluster.expect("data deleted before its retention ended", waited >= kProbationWait,
                   "n1 has left its probation after at most {} hours: it led {} ms after a start",
                   uptime_hours, waited / milliseconds(1));
  if (longest_uptime > kDocumentedProbation + kTimerSlack)
    cluster.expect(
        "data kept beyond its retention", waited < kProbationWait,
        "n1 is on probation although it has run for {} hours: it led {} ms after a start",
        uptime_hours, waited / milliseconds(1));
}

}  // namespace lockstep::sim
