#include "sim/features/client/temp_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/features/client/temp_sql.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim::real_client {
namespace {

constexpr Rule kLostObjectRule{"lost TEMP object handled wrongly"};
constexpr Duration kTempNodeTimeout = milliseconds(300);

}  // namespace

// The short timeout lets an outage of the network leave the outcome of a commit unknown.
TempClient::TempClient(World& world, Rng rng, TimePoint until)
    : world_(world),
      rng_(rng),
      until_(until),
      timeout_(milliseconds(one_of(rng_, {100, 1'000}))),
      network_(world, rng.derive("network"), kTempNodeTimeout, timeout_, until),
      platform_(world, network_, rng.derive("platform")),
      cluster_({.hosts = network_.draw_addresses(), .node_timeout = kTempNodeTimeout}, platform_),
      watch_(world),
      caller_(world, cluster_, watch_, Program::library, timeout_, rng.derive("calls")),
      thread_(world.queue()) {
  platform_.add_thread(thread_, watch_);
}

void TempClient::start() {
  thread_.start([this] {
    while (world_.now() < until_) {
      thread_.sleep(draw_between(rng_, {}, milliseconds(model_.is_in_transaction() ? 2 : 30)));
      act();
    }
    reconnect();
  });
}

void TempClient::act() {
  if (std::exchange(has_new_loss_, false) && rng_.chance(2, 3))
    for (const TempStep& each : probes_of_losses()) run({each});
  const std::uint64_t percent = rng_.below(100);
  if (percent < 2) {
    reconnect();
  } else if (percent < 7) {
    caller_.abandon();
    model_.roll_back(false);
    has_dropped_object_ = false;
  } else if (percent < 12) {
    compare_objects();
  } else if (percent < 18) {
    change_setting();
  } else if (percent < 22) {
    compare_settings();
  } else if (percent < 23 && rng_.chance(1, 3)) {
    fork();
  } else if (percent < 30) {
    // Statements with the same text share a request.
    const TempStep first = draw_table_use(rng_);
    run({first, rng_.chance(1, 3) ? first : draw_table_use(rng_)});
  } else {
    run({draw_temp_step(rng_, model_)});
  }
}

void TempClient::reconnect() {
  caller_.reconnect();
  model_ = {};
  settings_ = {};
  has_nothing_to_lose_ = true;
  has_dropped_object_ = false;
}

// The program goes on in the child. The objects and the open transaction stay the parent's.
void TempClient::fork() {
  const bool must_fail = caller_.stream().is_open_on_server() || !model_.existing_names().empty();
  platform_.fork();
  watch_.note_interruption();
  const TempStep query{.sql = "SELECT 1"};
  const bool has_succeeded = run({query}).is_ok();
  expect(kLostObjectRule, query, !must_fail || !has_succeeded,
         "it succeeded on the stream of the parent process");
}

void TempClient::change_setting() {
  const DrawnSettings::Setting setting = DrawnSettings::draw(rng_);
  const Told told = run({{.sql = setting.sql}});
  if (told.is_ok() && !told.is_abandoned)
    settings_.note_success(setting, model_.is_in_transaction());
}

void TempClient::compare_settings() {
  // A failed call may open a new connection.
  for (const auto& [name, is_on] : std::map(settings_.values())) {
    const TempStep query{.sql = DrawnSettings::query_for(name)};
    const Told told = run({query});
    if (!told.is_ok() || told.is_abandoned) return;
    const std::vector<std::vector<std::string>> expected = {{is_on ? "1" : "0"}};
    expect("transaction differs from plain SQLite", query, told.seen.front().rows == expected,
           fmt::format("it gave {}; expected {}", told.seen.front().rows, expected));
  }
}

void TempClient::compare_objects() {
  const TempStep query{.sql = "SELECT lower(name) FROM sqlite_temp_master ORDER BY 1"};
  const Told told = run({query});
  if (!told.is_ok() || told.is_abandoned) return;
  std::vector<std::string> names;
  for (const auto& row : told.seen.front().rows) names.push_back(row.front());
  expect(kLostObjectRule, query, names == model_.existing_names(),
         fmt::format("it found {}; expected {}", names, model_.existing_names()));
}

Told TempClient::run(const std::vector<TempStep>& steps) {
  std::vector<hrana::Statement> statements;
  for (const TempStep& each : steps) {
    statements.push_back({.sql = each.sql});
    has_nothing_to_lose_ &= each.kind != TempStep::Kind::create;
  }
  Told told = caller_.run(statements);
  // The program cannot know how far such a call has come.
  if (told.is_abandoned) {
    reconnect();
    return told;
  }
  for (std::size_t i = 0; i < told.succeeded; ++i) judge_and_note_success(steps[i]);
  if (!told.is_ok()) judge_and_note_failure(steps.at(told.succeeded), told);
  return told;
}

void TempClient::judge_and_note_success(const TempStep& step) {
  expect(kLostObjectRule, step, model_.verdict_on(step) != TempModel::Verdict::is_refused,
         "it succeeded, although it misses a lost object");
  model_.note_success(step);
  has_dropped_object_ |= step.kind == TempStep::Kind::drop && !step.object.is_lost;
  if (model_.is_in_transaction() || !std::exchange(has_dropped_object_, false)) return;
  // The client asks the server whether any object is left, and a fault can prevent that.
  has_nothing_to_lose_ = step.kind != TempStep::Kind::rollback && model_.existing_names().empty() &&
                         !watch_.has_trouble_since(watch_.call_began());
}

void TempClient::judge_and_note_failure(const TempStep& step, const Told& told) {
  using enum TempModel::Verdict;
  const TempModel::Verdict verdict = model_.verdict_on(step);
  if (told.is_refused && !told.has_lost_objects) {
    world_.trace().count(Sign::lost_object_refusal);
    return expect(kLostObjectRule, step, verdict == is_refused || verdict == may_be_refused,
                  "it was refused, although it misses no lost object");
  }
  if (told.has_sql_error() && !told.has_lost_objects)
    return expect(kLostObjectRule, step, verdict == runs || verdict == may_be_refused,
                  "it reached SQLite, and failed with: " + told.seen.back().message);
  caller_.stream().rollback();
  model_.roll_back(step.kind == TempStep::Kind::commit &&
                   told.kind == client::Outcome::Kind::unknown);
  has_dropped_object_ = false;
  if (!told.has_lost_objects) return;
  expect(kLostObjectRule, step, !std::exchange(has_nothing_to_lose_, true),
         "it reported a loss, although the connection had no object");
  model_.note_loss();
  has_new_loss_ = true;
}

void TempClient::expect(PlacedRule rule, const TempStep& step, bool holds,
                        std::string_view otherwise) {
  world_.violations().judged(rule);
  if (holds) return;
  std::vector<std::string> objects;
  for (const TempObject& each : model_.objects())
    objects.push_back(fmt::format("{}{}{}{}", each.is_lost ? "lost " : "", each.name,
                                  each.table.empty()      ? ""
                                  : each.is_on_temp_table ? " on temp."
                                                          : " on main.",
                                  each.table));
  world_.violations().report(world_.now(), rule,
                             fmt::format("the real client ran '{}' with the objects {}: {}",
                                         step.sql, objects, otherwise));
}

}  // namespace lockstep::sim::real_client
