#include "sim/run/seed/last_load.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/changes/change_client.h"
#include "sim/clients/loader.h"
#include "sim/clients/workload.h"
#include "sim/run/seed/finale.h"
#include "sim/world/changes.h"

namespace lockstep::sim {
namespace {

constexpr Duration kLastLoadBound = seconds(90);
constexpr Duration kLoadBound = seconds(120);
constexpr Duration kFullDiskSpan = seconds(2);
constexpr Rule kRule{"restore outcome contradicts response"};

enum class Told : std::uint8_t { loaded, refused, nothing };

Told told_by(const Exchange& exchange) {
  if (exchange.fate != Fate::answered) return Told::nothing;
  // 200 with an error says that it may happen yet.
  if (exchange.response.status == 200)
    return exchange.response.body.find("error") == std::string::npos ? Told::loaded : Told::nothing;
  return exchange.response.body.find("abandoned") == std::string::npos ? Told::refused
                                                                       : Told::nothing;
}

// Whether the table is there that was made behind the copy; nothing: no answer.
std::optional<bool> has_newer_table(World& world, std::size_t machine) {
  constexpr char kSql[] = "SELECT count(*) FROM sqlite_schema WHERE name='behind_the_copy'";
  auto response = world.ask(machine, dump_request(kSql, check::Level::none));
  if (!response || response->status != 200) return std::nullopt;
  const Answer answer = read_answer({.fate = Fate::answered, .response = std::move(*response)});
  return answer.results.at(0).rows.at(0).at(0) == "1";
}

bool make_newer_table(World& world) {
  auto response = world.ask(*world.leader(), {.method = "POST",
                                              .target = "/db/execute",
                                              .headers = {{"content-type", "application/json"}},
                                              .body = R"j(["CREATE TABLE behind_the_copy(v)"])j"});
  return response && response->status == 200 && response->body.find("error") == std::string::npos;
}

// A write that is carried out once for its key, whatever takes the database's place meanwhile.
api::Request keyed_write() {
  return {.method = "POST",
          .target = "/db/execute?timeout=2s",
          .headers = {{"content-type", "application/json"}, {"idempotency-key", "across the load"}},
          .body = R"j(["INSERT INTO noise(tag) VALUES(-1)"])j"};
}

bool is_done(const std::optional<api::Response>& response) {
  if (!response) return false;
  const Answer answer = read_answer({.fate = Fate::answered, .response = *response});
  return answer.outcome == check::Outcome::ok && !answer.results.empty() &&
         answer.results.front().error.empty();
}

void judge_key(World& world) {
  constexpr char kSql[] = "SELECT count(*) FROM noise WHERE tag = -1";
  if (!world.leader()) return;
  const std::size_t leader = *world.leader();
  const auto before = world.ask(leader, dump_request(kSql, check::Level::linearizable));
  const auto again = world.ask(leader, keyed_write());
  const auto after = world.ask(leader, dump_request(kSql, check::Level::linearizable));
  if (!is_done(before) || !is_done(again) || !is_done(after)) return;
  world.violations().judged("idempotent request executed twice");
  if (before->body != after->body)
    world.violations().report(world.now(), "idempotent request executed twice",
                              "a write was executed again when it was retried with its idempotency "
                              "key after a restore: the row count went from " +
                                  before->body + " to " + after->body);
}

// The feed continues across a load, and reports it.
void judge_load_event(World& world) {
  drain_changes(world);
  if (world.changes() == nullptr || world.changes()->oracle().has_reported_load()) return;
  world.violations().report(world.now(), "change feed out of order or incomplete",
                            "the database was replaced, but the feed has no LOAD event");
}

void judge(World& world, const Exchange& exchange) {
  const Told told = told_by(exchange);
  std::optional<bool> first;
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i)) continue;
    const auto newer = has_newer_table(world, i);
    if (!newer) continue;
    world.violations().judged(kRule);
    const bool is_wrong = (told == Told::loaded && *newer) || (told == Told::refused && !*newer) ||
                          (first && *first != *newer);
    if (is_wrong)
      return world.violations().report(
          world.now(), kRule,
          fmt::format("{} has the {} database, which contradicts another node or the response to "
                      "POST /db/load (HTTP {}: {})",
                      world.machine(i).name(), *newer ? "old" : "restored",
                      exchange.response.status, exchange.response.body));
    first = newer;
  }
}

}  // namespace

void run_last_load(World& world) {
  if (!world.leader()) return;
  Rng rng = world.rng().derive("last load");
  auto copy = world.ask(*world.leader(), copy_request());
  // Legal: where disks are full, or have rotted, nobody owes anything.
  if (!copy || copy->status != 200 || !make_newer_table(world)) return;
  const auto asked = world.leader();
  const bool has_key = asked && is_done(world.ask(*asked, keyed_write()));
  std::optional<Exchange> answer;
  world.clients().send(rng.below(world.size()), load_request(std::move(copy->body)), kLoadBound,
                       [&answer](Exchange exchange) { answer = std::move(exchange); });
  if (world.swarm().draws(Fault::full_disk)) {
    const std::size_t machine = rng.below(world.size());
    const Duration start = milliseconds(rng.below(300));
    world.queue().after(start, [&world, machine] { world.set_full(machine, true); });
    world.queue().after(start + (kFullDiskSpan - start) * static_cast<int>(rng.below(8)) / 8,
                        [&world, machine] { world.set_full(machine, false); });
  }
  const std::uint64_t deaths = rng.below(3);
  for (std::uint64_t i = 0; i < deaths && !answer; ++i) {
    world.run_for(milliseconds(rng.below(400)));
    if (const auto leader = world.leader())
      world.crash(*leader, {.power = true, .loss = Loss::all}, milliseconds(rng.below(500)));
  }
  world.run_until([&answer] { return answer.has_value(); }, kLoadBound + seconds(1));
  world.run_for(kFullDiskSpan);
  world.heal();
  if (world.violations().any() || !answer || !converge(world, kLastLoadBound)) return;
  judge(world, *answer);
  // Else the file may take the place of all between two looks.
  const bool is_loaded = told_by(*answer) == Told::loaded;
  if (has_key && is_loaded && !world.violations().any()) judge_key(world);
  if (is_loaded && !world.violations().any()) judge_load_event(world);
}

}  // namespace lockstep::sim
