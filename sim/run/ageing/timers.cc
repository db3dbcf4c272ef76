#include "sim/run/ageing/timers.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "sim/clients/availability/service_oracle.h"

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
  const auto passes = static_cast<std::int64_t>(host.node().status().scrub.passes);
  cluster.expect("maintenance did not run", least <= passes && passes <= most,
                 "{} has scrubbed its files {} times in {} hours, and expected are {} to {}",
                 host.name(), passes, uptime / std::chrono::hours(1), least, most);
}

// Returns the next baton, or an empty string if the request has failed.
std::string use_stream(AgedCluster& cluster, const std::string& baton, std::string_view request) {
  const auto response = cluster.world.ask(
      cluster.leader(),
      json_post("/v2/pipeline", fmt::format(R"({{"baton":{},"requests":[{}]}})",
                                            baton.empty() ? "null" : '"' + baton + '"', request)));
  constexpr std::string_view kLabel = R"("baton":")";
  if (!cluster.expect("request never answered", response.has_value(),
                      "a Hrana request got no response") ||
      response->status != 200 || response->body.contains("\"error\"") ||
      !response->body.contains(kLabel))
    return "";
  const std::size_t begin = response->body.find(kLabel) + kLabel.size();
  return response->body.substr(begin, response->body.find('"', begin) - begin);
}

}  // namespace

void check_maintenance(AgedCluster& cluster) {
  for (const auto& [statement, interval, sql] :
       {std::tuple(AgedCluster::vacuum, cluster.profile.vacuum_interval, "VACUUM"),
        std::tuple(AgedCluster::optimize, cluster.profile.optimize_interval, "PRAGMA optimize")}) {
    if (interval == Duration{}) continue;
    // Runs move to multiples of the interval, which can add half of it.
    const Duration since = cluster.now() - cluster.last_run(statement);
    cluster.expect("maintenance did not run", since <= (interval * 3 / 2) + kTimerSlack,
                   "{} has not run for {} hours, and its interval is {} hours", sql,
                   since / std::chrono::hours(1), interval / std::chrono::hours(1));
  }
  for (std::size_t i = 0; i < cluster.world.size(); ++i)
    if (cluster.world.machine(i).running()) check_scrubs(cluster, i);
}

// Stored SQL exists only in a node's memory. The baton of the other stream holds its whole state.
void check_stream_expiry(AgedCluster& cluster) {
  constexpr Duration kMargin = std::chrono::minutes(1);
  constexpr std::string_view kStore = R"({"type":"store_sql","sql_id":1,"sql":"SELECT 1"})";
  constexpr std::string_view kRunStored = R"({"type":"execute","stmt":{"sql_id":1}})";
  constexpr std::string_view kRunText = R"({"type":"execute","stmt":{"sql":"SELECT 1"}})";
  const std::string portable = use_stream(cluster, "", kRunText);
  std::string baton = use_stream(cluster, "", kStore);
  if (!cluster.expect("unexpected response", !baton.empty() && !portable.empty(),
                      "a Hrana stream could not be opened"))
    return;
  cluster.idle(kDocumentedStreamIdle - kMargin);
  baton = use_stream(cluster, baton, kRunStored);
  if (!cluster.expect("data deleted before its retention ended", !baton.empty(),
                      "a Hrana stream was closed after 9 idle minutes"))
    return;
  cluster.idle(kDocumentedStreamIdle + kMargin);
  const bool is_closed = use_stream(cluster, baton, kRunStored).empty();
  cluster.expect("data kept beyond its retention", is_closed,
                 "a Hrana stream still has its stored SQL after 11 idle minutes");
  const bool continues = !use_stream(cluster, portable, kRunText).empty();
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
