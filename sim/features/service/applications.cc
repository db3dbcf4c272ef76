#include "sim/features/service/applications.h"

#include <fmt/format.h>

#include <array>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "sim/features/service/blockers.h"
#include "sim/features/service/lost_keys.h"
#include "sim/features/service/pipeline.h"

namespace lockstep::sim {
namespace {

constexpr Rule kNotOnce{"commit not applied exactly once"};
constexpr Duration kOperationPauseMax = milliseconds(400);
// It outlasts a failover or the limit of a lone write, but a stopping node still waits for it.
constexpr Duration kLongThinkMax = milliseconds(1'500);
constexpr Duration kLastOperationBound = seconds(120);

std::string increment_sql(std::int64_t counter, std::int64_t increments) {
  return increments == 0 ? fmt::format("INSERT INTO app_counters VALUES({}, 1)", counter)
                         : fmt::format("UPDATE app_counters SET n = n + 1 WHERE id = {}", counter);
}

std::string counter_sql(std::int64_t counter) {
  return fmt::format("SELECT coalesce(max(n), 0) FROM app_counters WHERE id = {}", counter);
}

std::string event_sql(std::size_t write, std::size_t position) {
  return fmt::format("INSERT INTO app_events(write, position) VALUES({}, {})", write, position);
}

// No generated key is negative.
std::int64_t number_in(const check::Value& text) {
  return to_integer(text).value_or(-1);
}

}  // namespace

Applications::Applications(World& world, ServiceOracle& oracle)
    : world_(world), oracle_(oracle), rng_(world.rng().derive("applications")) {}

void Applications::start(TimePoint until) {
  until_ = until;
  if (world_.swarm().applications == 0 || world_.now() >= until) return;
  constexpr std::array kThinkMaxMs = {5, 40, 150};
  think_max_ = milliseconds(kThinkMaxMs.at(rng_.below(kThinkMaxMs.size())));
  const std::string tables = fmt::format(
      R"j(["CREATE TABLE IF NOT EXISTS app_counters(id INTEGER PRIMARY KEY, n)",)j"
      R"j("CREATE TABLE IF NOT EXISTS app_events(id INTEGER PRIMARY KEY{}, write, position)"])j",
      rng_.chance(1, 2) ? " AUTOINCREMENT" : "");
  oracle_.send(oracle_.draw_healthy(rng_),
               {.name = "schema change",
                .request = http_request("POST", "/db/execute?transaction", tables),
                .writes = true},
               [this](const ProbeResult& result) {
                 if (!result.has_succeeded) return start(until_);
                 world_.final_checks.emplace_back([this] { check_ledger(); });
                 applications_.resize(world_.swarm().applications);
                 for (Application& each : applications_) replace(each);
               });
}

// A write with an unknown outcome may still change the old counter.
void Applications::replace(Application& application) {
  const std::size_t machine = rng_.below(world_.size());
  application = {
      .counter = ++last_counter_, .machine = machine, .start = world_.machine(machine).starts()};
  later(application);
}

void Applications::later(Application& application) {
  const TimePoint when = world_.now() + draw_pause(rng_, kOperationPauseMax);
  if (when < until_)
    world_.queue().at(when, [this, &application] { begin_operation(application); });
}

void Applications::begin_operation(Application& application) {
  oracle_.begin_operation();
  application.locked_keys.reset();
  const std::uint64_t choice = rng_.below(10);
  if (choice < 2) return write_plainly(application);
  if (choice < 3) return read_plainly(application);
  if (choice < 4) {
    application.write = add_write({});
    application.statements = {draw_insert(application.write, 0)};
  } else {
    plan_transaction(application);
  }
  send_statement(application);
}

void Applications::end_operation(Application& application, bool has_succeeded) {
  oracle_.end_operation();
  // A stream that has met a fault is not kept, so that the next one is judged again.
  if (has_succeeded && application.is_judged) return later(application);
  if (!application.baton.empty())
    world_.clients().send(application.machine, pipeline_of(application.baton, {}, true),
                          kLastOperationBound, [](const Exchange&) {});
  replace(application);
}

std::size_t Applications::machine_for(const Application& application) {
  return oracle_.has_balancer() ? oracle_.draw_healthy(rng_) : application.machine;
}

std::size_t Applications::add_write(LedgerWrite write) {
  ledger_.push_back(std::move(write));
  return ledger_.size() - 1;
}

Applications::Statement Applications::draw_insert(std::size_t write, std::size_t position) {
  const bool returns = rng_.chance(1, 2);
  return {
      .sql = event_sql(write, position) + (returns ? " RETURNING id" : ""),
      .result = returns ? Statement::Result::returned_key : Statement::Result::last_insert_rowid};
}

void Applications::plan_transaction(Application& application) {
  const std::size_t events = rng_.between(1, 2);
  application.write = add_write({.events = events, .counter = application.counter});
  const char* const begin = draw_begin(rng_);
  std::deque<Statement>& statements = application.statements;
  statements = {{.sql = begin}};
  if (rng_.chance(2, 3))
    statements.push_back(
        {.sql = counter_sql(application.counter), .result = Statement::Result::counter});
  const Statement increment{.sql = increment_sql(application.counter, application.increments)};
  const std::size_t increments_after = rng_.below(events + 1);
  for (std::size_t i = 0; i <= events; ++i) {
    if (i == increments_after) statements.push_back(increment);
    if (i < events) statements.push_back(draw_insert(application.write, i));
  }
  statements.push_back({.sql = "COMMIT"});

  for (std::size_t i = 1; i < statements.size(); ++i)
    statements[i].pause = draw_pause(rng_, think_max_);
  // A long pause comes after a write, because a long read may keep the WAL above its limit.
  if (rng_.chance(1, holds_writer(world_.swarm(), begin) ? 12 : 4))
    statements.back().pause = draw_pause(rng_, kLongThinkMax);
  Duration think_time{};
  for (const Statement& each : statements) think_time += each.pause;
  // Behind a balancer the owner is unknown, and no owner has a fault.
  Blockers& blockers = oracle_.blockers();
  const std::string comment =
      oracle_.has_balancer()
          ? blockers.add_transaction(holds_writer(world_.swarm(), begin) ? think_time : Duration())
          : blockers.add_owned(application.machine, begin, think_time);
  for (Statement& each : statements) each.sql.append(" ").append(comment);
  if (holds_writer(world_.swarm(), begin))
    application.locked_keys = {.term = world_.raft_oracle().committed().back().term};
}

void Applications::send_statement(Application& application) {
  const std::size_t leaders = world_.raft_oracle().leaders().size();
  world_.queue().after(application.statements.front().pause, [this, &application, leaders] {
    const Statement& statement = application.statements.front();
    const bool commits = application.statements.size() == 1;
    if (commits) ledger_[application.write].outcome = check::Outcome::info;
    if (!oracle_.has_balancer() &&
        world_.machine(application.machine).starts() != application.start)
      application.is_judged = false;
    if (application.locked_keys) application.locked_keys->pause = statement.pause;
    const bool has_keys = !ledger_[application.write].keys.empty();
    // A connection pool keeps most of its streams.
    const bool closes = commits && rng_.chance(1, 4);
    oracle_.send(
        machine_for(application),
        {.name = fmt::format("Hrana statement '{}'", statement.sql),
         .request = pipeline_of(application.baton, {statement.sql}, closes),
         .writes = true,
         .is_in_transaction = true,
         .commits = commits,
         .is_judged = application.is_judged,
         .locked_keys = has_keys ? application.locked_keys : std::nullopt,
         .leaders_before = has_keys ? std::optional(leaders) : std::nullopt},
        [this, &application](const ProbeResult& result) { on_statement(application, result); });
  });
}

void Applications::on_statement(Application& application, const ProbeResult& result) {
  const std::string& body = result.exchange.response.body;
  application.baton = text_of_member(body, "baton");
  application.is_judged = result.is_judged;
  if (!result.has_succeeded) return end_operation(application, false);
  LedgerWrite& write = ledger_[application.write];
  const Statement::Result kind = application.statements.front().result;
  if (kind == Statement::Result::counter && result.is_judged)
    check_counter(application, text_of_member(body, "value"));
  if (kind == Statement::Result::returned_key)
    note_key(application, number_in(text_of_member(body, "value")));
  if (kind == Statement::Result::last_insert_rowid)
    note_key(application, number_in(text_of_member(body, "last_insert_rowid")));
  application.statements.pop_front();
  if (!application.statements.empty()) return send_statement(application);
  write.outcome = check::Outcome::ok;
  acknowledged_keys_.insert(write.keys.begin(), write.keys.end());
  if (write.counter) ++application.increments;
  end_operation(application, true);
}

void Applications::note_key(Application& application, std::int64_t key) {
  std::vector<std::int64_t>& keys = ledger_[application.write].keys;
  const bool follows = keys.empty() ? acknowledged_keys_.contains(key - 1) : keys.back() == key - 1;
  if (application.locked_keys && !follows) application.locked_keys->may_have_skipped = true;
  keys.push_back(key);
}

void Applications::write_plainly(Application& application) {
  const std::size_t write =
      add_write({.counter = application.counter, .outcome = check::Outcome::info});
  const char* const target =
      rng_.chance(1, 2) ? "/db/execute?transaction" : "/db/request?transaction";
  // The insert comes first, so the first key in the response is its own.
  const std::string body = fmt::format(R"(["{}", "{}"])", event_sql(write, 0),
                                       increment_sql(application.counter, application.increments));
  oracle_.send(machine_for(application),
               {.name = "write of an application",
                .request = http_request("POST", target, body),
                .writes = true},
               [this, &application, write](const ProbeResult& result) {
                 application.is_judged = application.is_judged && result.is_judged;
                 if (!result.has_succeeded) return end_operation(application, false);
                 constexpr std::string_view kLabel = R"("last_insert_id":)";
                 const std::string& text = result.exchange.response.body;
                 const std::size_t at = text.find(kLabel);
                 ledger_[write].keys = {at == std::string::npos
                                            ? -1
                                            : std::strtoll(&text[at + kLabel.size()], nullptr, 10)};
                 ledger_[write].outcome = check::Outcome::ok;
                 acknowledged_keys_.insert(ledger_[write].keys.front());
                 ++application.increments;
                 end_operation(application, true);
               });
}

void Applications::read_plainly(Application& application) {
  const bool is_strong = rng_.chance(1, 2);
  const char* const target = is_strong ? "/db/query?level=strong"
                                       : "/db/query?level=linearizable&linearizable_timeout=30s";
  oracle_.send(
      machine_for(application),
      {.name = is_strong ? "strong read of an application" : "linearizable read of an application",
       .request =
           http_request("POST", target, fmt::format(R"(["{}"])", counter_sql(application.counter))),
       .is_strong_read = is_strong},
      [this, &application](const ProbeResult& result) {
        application.is_judged = application.is_judged && result.is_judged;
        if (result.has_succeeded) {
          const Answer answer = read_answer(result.exchange);
          const bool has_row = !answer.results.empty() && !answer.results[0].rows.empty();
          check_counter(application, has_row ? answer.results[0].rows[0].at(0).value_or("") : "");
        }
        end_operation(application, result.has_succeeded);
      });
}

void Applications::check_counter(const Application& application, const std::string& value) {
  world_.violations().judged(kNotOnce);
  if (value == std::to_string(application.increments)) return;
  world_.violations().report(
      world_.now(), kNotOnce,
      fmt::format("counter {} reads '{}' after {} acknowledged increments and no failure",
                  application.counter, value, application.increments));
}

void Applications::check_ledger() {
  Violations& violations = world_.violations();
  if (!world_.run_until([this] { return !oracle_.has_open_operations(); }, kLastOperationBound))
    return violations.report(world_.now(), "request never answered",
                             "an application has not finished its last operation");
  // One statement reads both tables, because a write with an unknown outcome may still commit.
  const std::optional<api::Response> response = world_.ask(
      world_.leader().value_or(0),
      http_request("POST", "/db/query?level=strong",
                   R"j(["SELECT 'event', write, id, position FROM app_events UNION ALL )j"
                   R"j(SELECT 'counter', id, n, 0 FROM app_counters ORDER BY 4"])j"));
  const Answer answer =
      response ? read_answer({.fate = Fate::answered, .response = *response}) : Answer{};
  if (answer.results.size() != 1 || !answer.results[0].error.empty())
    return violations.report(world_.now(), "no progress",
                             "the applications' tables cannot be read: " +
                                 (response ? response->body : "there was no response"));
  StoredWrites stored;
  for (const std::vector<check::Value>& row : answer.results[0].rows) {
    if (row.at(0) == "event")
      stored.keys[number_in(row.at(1))].push_back(number_in(row.at(2)));
    else
      stored.counters[number_in(row.at(1))] = number_in(row.at(2));
  }
  violations.judged(kNotOnce, ledger_.size());
  violations.judged("stored key differs from the response", stored.keys.size());
  if (const auto mismatch = compare_ledger(ledger_, stored))
    violations.report(world_.now(), mismatch->rule, mismatch->text);
}

}  // namespace lockstep::sim
