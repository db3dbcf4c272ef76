#include "sim/features/service/probe.h"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "node/common/settings.h"
#include "sim/clients/requests.h"
#include "sim/features/service/limits.h"
#include "sim/features/service/pipeline.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace {

constexpr char kProbeTables[] = R"j([
"CREATE TABLE IF NOT EXISTS probe(id INTEGER PRIMARY KEY, n)",
"CREATE TABLE IF NOT EXISTS bulk(id INTEGER PRIMARY KEY, b)",
"REPLACE INTO bulk SELECT column1, hex(randomblob(5000)) FROM (VALUES(1), (2), (3), (4))",
"REPLACE INTO probe VALUES(1, 0), (2, 0)"])j";
constexpr char kProbeUpdate[] = "UPDATE probe SET n = n + 1 WHERE id = 2";
constexpr std::array kProbeLevels = {"none", "weak", "auto", "linearizable", "strong"};
// With its page reads and the wait for a worker, a long read stays well below a second.
constexpr std::uint64_t kReaderPauseMaxMs = 500;
constexpr int kLongReaders = 3;

}  // namespace

AvailabilityProbe::AvailabilityProbe(World& world)
    : world_(world),
      rng_(world.rng().derive("availability probe")),
      oracle_(world),
      faulty_client_(world, oracle_),
      applications_(world, oracle_) {}

void AvailabilityProbe::start(TimePoint until) {
  const Swarm& swarm = world_.swarm();
  const bool loses_a_node = swarm.disturbed == Disturbed::follower || changes_leader(swarm);
  // A shrunk plan may have too few nodes to lose one.
  if (swarm.disturbed == Disturbed::anything || (loses_a_node && swarm.nodes < 3)) return;
  if (!world_.leader())
    return world_.violations().report(world_.now(), "election without a cause",
                                      "the cluster has no leader before the first fault");
  for (std::size_t i = 0; i < world_.size(); ++i) world_.machine(i).scarcity().allow(false);
  until_ = until;
  const auto span = static_cast<std::uint64_t>((until - world_.now()).count());
  quiet_from_ = world_.now() + Duration(rng_.below(span + 1));
  quiet_until_ =
      quiet_from_ + 3 * swarm.node.raft.election_timeout + milliseconds(kReaderPauseMaxMs);
  oracle_.start(until);
  reading_machine_ = rng_.chance(1, 2) ? 0 : oracle_.draw_healthy(rng_);
  create_tables();
}

void AvailabilityProbe::create_tables() {
  oracle_.send(oracle_.draw_healthy(rng_),
               {.name = "schema change",
                .request = http_request("POST", "/db/execute?transaction", kProbeTables),
                .writes = true},
               [this](const ProbeResult& result) {
                 if (result.has_succeeded)
                   return begin_when_applied({world_.raft_oracle().committed().size()});
                 if (world_.now() < until_) create_tables();
               });
}

void AvailabilityProbe::begin_when_applied(LogIndex index) {
  if (world_.now() >= until_) return;
  // A transaction that begins before concurrent mode is on stays locking.
  const auto has_mode = [this](const Machine& machine) {
    const auto settings = node::settings_of(machine.node().core().membership());
    return !world_.swarm().concurrent_transactions ||
           (settings && settings->concurrent_transactions);
  };
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (!oracle_.is_healthy(i) ||
        (machine.running() && machine.node().applied() >= index && has_mode(machine)))
      continue;
    world_.queue().after(milliseconds(10), [this, index] { begin_when_applied(index); });
    return;
  }
  for (const Kind kind : {Kind::short_write, Kind::short_read, Kind::large_write}) later(kind);
  const bool overlap = world_.swarm().disturbed == Disturbed::nothing ||
                       (rng_.chance(1, 3) && !oracle_.has_balancer());
  for (int i = 0; overlap && i < kLongReaders; ++i) later(Kind::long_read);
  faulty_client_.start(until_);
  applications_.start(until_ - kEarlyEnd);
}

void AvailabilityProbe::later(Kind kind) {
  constexpr std::array<std::uint64_t, 4> kPauseMaxMs = {200, 200, 600, 50};
  TimePoint when =
      world_.now() + milliseconds(rng_.below(kPauseMaxMs.at(std::to_underlying(kind))));
  if (when >= quiet_from_ && when < quiet_until_) when = quiet_until_;
  if (when < until_) world_.queue().at(when, [this, kind] { ask(kind); });
}

void AvailabilityProbe::ask(Kind kind) {
  constexpr std::array kMakers = {&AvailabilityProbe::short_write, &AvailabilityProbe::short_read,
                                  &AvailabilityProbe::large_write, &AvailabilityProbe::long_read};
  if (!oracle_.is_healthy(reading_machine_)) reading_machine_ = oracle_.draw_healthy(rng_);
  const std::size_t machine =
      kind == Kind::long_read ? reading_machine_ : oracle_.draw_healthy(rng_);
  ProbeRequest probe = (this->*kMakers.at(std::to_underlying(kind)))();
  // Further requests arrive while this one waits for a failover.
  const auto has_moved_on = std::make_shared<bool>(false);
  const auto move_on = [this, kind, has_moved_on] {
    if (!std::exchange(*has_moved_on, true)) later(kind);
  };
  if (world_.swarm().disturbed == Disturbed::leader) world_.queue().after(seconds(1), move_on);
  oracle_.send(machine, std::move(probe), [move_on](const ProbeResult&) { move_on(); });
}

// The write queue and uploads retry by themselves, with pauses for which the manual has no limit,
// so they are left out where the leader changes.
ProbeRequest AvailabilityProbe::short_write() {
  const std::string body = fmt::format(R"(["{}"])", kProbeUpdate);
  ProbeRequest probe{
      .name = "short write", .request = http_request("POST", "/db/execute", body), .writes = true};
  switch (rng_.below(changes_leader(world_.swarm()) ? 5 : 6)) {
    case 0:
      probe.request.target = "/db/request?transaction";
      break;
    case 1:
      probe.request.headers.emplace_back("idempotency-key", fmt::format("probe {}", ++keys_));
      break;
    case 2:
      probe.name = "Hrana transaction";
      probe.request = pipeline_of("", {"BEGIN IMMEDIATE", kProbeUpdate, "COMMIT"}, true);
      probe.is_in_transaction = true;
      break;
    case 5:
      probe.name = "queued write";
      probe.request.target += "?queue&wait";
      probe.own_time = world_.swarm().write_queue.timeout;
      break;
    default:
      break;
  }
  return probe;
}

ProbeRequest AvailabilityProbe::short_read() {
  constexpr char kSelect[] = "SELECT n FROM probe WHERE id = 2";
  if (rng_.chance(1, 6))
    return {.name = "Hrana read transaction",
            .request = pipeline_of("", {"BEGIN", kSelect, "COMMIT"}, true)};
  const std::string_view level = kProbeLevels.at(rng_.below(kProbeLevels.size()));
  return {.name = fmt::format("short read at level {}", level),
          .request = http_request("POST",
                                  fmt::format("/db/query?level={}&linearizable_timeout=30s", level),
                                  fmt::format(R"(["{}"])", kSelect)),
          .is_strong_read = level == "strong"};
}

ProbeRequest AvailabilityProbe::large_write() {
  const std::uint64_t id = rng_.between(1, 4);
  const std::uint64_t bytes = rng_.between(6'000, 24'000);
  const auto letter = static_cast<char>('a' + rng_.below(26));
  const std::string sql =
      fmt::format("REPLACE INTO bulk VALUES({}, '{}')", id, std::string(bytes, letter));
  if (changes_leader(world_.swarm()) || rng_.chance(5, 6))
    return {.name = "large write",
            .request = http_request("POST", "/db/execute", fmt::format(R"(["{}"])", sql)),
            .writes = true};
  // The first chunk, the other chunks and the load itself follow each other.
  return {.name = "load of an SQL dump",
          .request = {.method = "POST",
                      .target = "/db/load",
                      .headers = {},
                      .body = fmt::format("BEGIN;\n{};\nCOMMIT;\n", sql)},
          .writes = true,
          .own_time = 2 * undisturbed_limit(world_.swarm())};
}

ProbeRequest AvailabilityProbe::long_read() {
  const std::uint64_t pause_ms = rng_.between(kReaderPauseMaxMs / 2, kReaderPauseMaxMs);
  ProbeRequest probe{.name = "long read",
                     .request = {},
                     .own_time = milliseconds(pause_ms),
                     .has_large_result = true};
  if (rng_.chance(1, 12)) {
    probe.name = "backup";
    probe.request.method = "GET";
    probe.request.target = rng_.chance(1, 2) ? "/db/backup" : "/db/backup?fmt=sql&tables=bulk";
    probe.own_time = milliseconds(kReaderPauseMaxMs);  // For its page reads.
    return probe;
  }
  probe.request = http_request("POST",
                               fmt::format("/db/query?level={}&linearizable_timeout=30s",
                                           rng_.chance(1, 2) ? "none" : "linearizable"),
                               R"j(["SELECT substr(b, 1, 2500) FROM bulk"])j");
  probe.request.headers.emplace_back("x-pauses", std::to_string(pause_ms));
  return probe;
}

}  // namespace lockstep::sim
