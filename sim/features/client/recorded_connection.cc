#include "sim/features/client/recorded_connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "sim/features/client/conversions.h"
#include "sim/machine/util/excluded.h"
#include "wire/cluster_version.h"

namespace lockstep::sim::real_client {
namespace {

using generated::StatementList;
using generated::Unit;
using generated::UnitStep;
using hrana::Role;
using StreamState = client::Stream::State;

bool is_pragma_setting(const hrana::Statement& statement) {
  return statement.role == Role::setting &&
         (statement.sql.starts_with("PRAGMA") || statement.sql.starts_with("pragma"));
}

bool changes_objects(const hrana::Statement& statement) {
  return statement.role == Role::setting && !is_pragma_setting(statement);
}

bool has_written(const Unit& unit) {
  return std::ranges::any_of(unit.steps, [](const UnitStep& step) {
    return step.statement.role == Role::write && step.seen && step.seen->is_ok();
  });
}

}  // namespace

bool RecordedConnection::has_foreign_keys() const {
  for (const hrana::Statement& each : settings_ | std::views::reverse)
    if (each.sql.contains("foreign_keys")) return !each.sql.contains('0');
  return false;
}

void RecordedConnection::reconnect() {
  caller_.reconnect();
  settings_.clear();
  object_.reset();
  is_unused_ = true;
}

void RecordedConnection::reset() {
  caller_.reset();
  object_.reset();
}

LogIndex RecordedConnection::committed() const {
  return LogIndex{world_.raft_oracle().committed().size()};
}

void RecordedConnection::set_later(const hrana::Statement& setting) {
  caller_.stream().set_later(client_statement(setting));
  settings_.push_back(setting);
}

void RecordedConnection::set(const StatementList& settings) {
  const Told told = caller_.run(settings);
  note_settings(settings, told, false);
  if (told.is_ok() && changes_objects(settings.back())) object_ = settings.back();
}

void RecordedConnection::drop_object() {
  const bool is_view = object_.value().sql.contains("VIEW");
  const hrana::Statement drop{Role::setting,
                              is_view ? "DROP VIEW gen_temp" : "DROP TABLE gen_temp"};
  object_.reset();
  if (!caller_.run({&drop, 1}).is_ok()) reconnect();
}

// SQLite ignores foreign_keys inside a transaction, and defer_foreign_keys ends with it.
void RecordedConnection::note_settings(std::span<const hrana::Statement> statements,
                                       const Told& told, bool is_in_transaction) {
  if (told.has_lost_objects) object_.reset();
  for (const hrana::Statement& each : statements.first(told.succeeded))
    if (is_pragma_setting(each) && !(is_in_transaction && each.sql.contains("foreign_keys")))
      settings_.push_back(each);
}

Unit& RecordedConnection::new_unit() {
  Unit& unit = units_.emplace_back(Unit{.number = units_.size(),
                                        .foreign_keys = world_.swarm().node.database.foreign_keys,
                                        .claim = Unit::Claim::no_effect,
                                        .setup = settings_,
                                        .sent = world_.now(),
                                        .began = committed(),
                                        .oldest = committed()});
  if (object_) unit.setup.push_back(*object_);
  const client::Counters& counters = caller_.stream().counters();
  unit.counters = {counters.last_insert_rowid, counters.changes};
  return unit;
}

// Plain SQLite cannot be given an earlier total_changes().
void RecordedConnection::prepare(hrana::Statement& statement, const Unit& unit) const {
  statement = with_positions(std::move(statement));
  if (statement.role == Role::write) statement.sql += unit.tag();
  // Against its manual, SQLite sets changes() to 0 for the EXPLAIN of a write. A stream does so
  // only on the writer, and its client cannot tell where a statement runs.
  if (statement.sql.starts_with("EXPLAIN") && statement.sql.contains("UPDATE") &&
      excluded("EXPLAIN of a write through the real client"))
    statement.sql = "EXPLAIN QUERY PLAN SELECT a FROM gen_extra WHERE id = 1";
  constexpr std::string_view kTotal = ", total_changes()";
  if (!is_unused_ && statement.sql.ends_with(kTotal))
    statement.sql.resize(statement.sql.size() - kTotal.size());
}

void RecordedConnection::record(Unit& unit, const hrana::Statement& statement, const Told& told,
                                std::size_t position) {
  UnitStep& step = unit.steps.emplace_back(statement);
  step.newest = committed();
  if (position < told.seen.size()) step.seen = told.seen[position];
}

// The stream's state belongs to the last step of a call.
void RecordedConnection::note_state(Unit& unit, const Told& told) {
  UnitStep& step = unit.steps.back();
  if (!step.seen) return;
  step.leaves_transaction_open = caller_.stream().state() == StreamState::open;
  // Without a baton, a stored response does not count the rows of triggers or of a failed
  // statement.
  if (told.lacks_counters && excluded("counters after a stored response without a baton")) return;
  const client::Counters& counters = caller_.stream().counters();
  step.seen->counters = {std::to_string(counters.last_insert_rowid),
                         std::to_string(counters.changes),
                         std::to_string(counters.total_changes - total_at_start_)};
  if (!sql_.has_exact_change_counts()) step.seen->counters.resize(1);
}

bool RecordedConnection::run(StatementList statements) {
  const std::size_t first = units_.size();
  counter_seen_ = world_.now();
  total_at_start_ = caller_.stream().counters().total_changes;
  for (hrana::Statement& each : statements) {
    Unit& unit = new_unit();
    unit.follows = unit.needs_previous = unit.number > first;
    unit.commits_alone = caller_.program() == Program::shell;
    unit.commits_in_further_step = world_.upgrades().logged_version() < wire::kLatencyVersion;
    prepare(each, unit);
  }
  is_unused_ = false;
  const Told told = caller_.run(statements);
  note_settings(statements, told, false);
  for (std::size_t i = 0; i < statements.size(); ++i) {
    Unit& unit = units_[first + i];
    record(unit, statements[i], told, i);
    if (statements[i].role != Role::write) continue;
    if (i <= told.succeeded) {
      unit.claim = i < told.succeeded ? Unit::Claim::committed : told.claim;
    } else if (told.claim != Unit::Claim::no_effect && !told.has_sql_error()) {
      unit.claim = Unit::Claim::unknown;  // It may have shared a request whose results are lost.
    }
    if (unit.claim != Unit::Claim::committed) continue;
    unit.newest = committed();
    unit.acknowledged = world_.now();
  }
  if (statements.size() == 1) note_state(units_[first], told);
  return told.is_ok();
}

void RecordedConnection::describe(const hrana::Statement& statement) {
  describe_in(new_unit(), statement);
}

// Returns false if the transaction cannot go on.
bool RecordedConnection::describe_in(Unit& unit, const hrana::Statement& statement) {
  const Told told = caller_.describe(statement);
  if (told.has_lost_objects) object_.reset();
  record(unit, {Role::read, statement.sql}, told, 0);
  unit.steps.back().is_described = true;
  return !told.seen.empty();
}

void RecordedConnection::pause(bool keeps_alive) {
  ClientThread& thread = *ClientThread::current();
  thread.sleep(microseconds(rng_.below(rng_.chance(1, 5) ? 20'000 : 500)));
  if (!rng_.chance(1, 25)) return;
  // An idle transaction is suspended, and then repeated on newer rows.
  const Duration idle_timeout = world_.swarm().node.streams.idle_timeout;
  for (int i = 0; i < 2; ++i) {
    thread.sleep(idle_timeout * 2 / 3);
    if (keeps_alive) caller_.stream().keep_alive();
  }
}

void RecordedConnection::prepare_transaction(StatementList& statements, const Unit& unit) const {
  for (hrana::Statement& each : statements) prepare(each, unit);
  if (statements.back().may_commit()) statements.back().sql += unit.tag();
}

void RecordedConnection::run_transaction(StatementList statements, const TransactionStyle& style) {
  Unit& unit = new_unit();
  unit.commits_alone = true;
  unit.wants_fixed_time = style.wants_fixed_time;
  caller_.ask_for_fixed_time(style.wants_fixed_time);
  total_at_start_ = caller_.stream().counters().total_changes;
  prepare_transaction(statements, unit);
  is_unused_ = false;
  std::span<const hrana::Statement> rest = statements;
  if (style.begins_later) {
    caller_.stream().begin_later(client_statement(rest.front()));
    const hrana::Outcome no_rows{.status = hrana::Outcome::Status::ok, .affected = "0"};
    record(unit, rest.front(), {.seen = {no_rows}}, 0);
    rest = rest.subspan(1);
  }
  const std::uint64_t repeats = caller_.watch().repeats().repeats();
  const auto has_committed = [&unit] { return unit.acknowledged != TimePoint{}; };
  if (run_all(unit, rest, style) && !style.sequel.empty()) {
    StatementList sequel = style.sequel;
    prepare_transaction(sequel, unit);
    run_all(unit, sequel, style);
    if (has_committed()) world_.trace().count(Sign::commit_after_failed_commit);
  }
  if (const RepeatOracle& seen = caller_.watch().repeats();
      has_committed() && seen.repeats() > repeats && seen.is_claimed() &&
      world_.seen(Sign::claimed_program) == 0)
    world_.trace().count(Sign::claimed_program);
  caller_.ask_for_fixed_time(false);
  caller_.stream().rollback();
  // The next unit could not start from the TEMP objects that this one may have changed.
  if (std::ranges::any_of(statements, changes_objects)) reconnect();
}

// Returns whether the transaction is still open after the last statement.
bool RecordedConnection::run_all(Unit& unit, std::span<const hrana::Statement> rest,
                                 const TransactionStyle& style) {
  CallWatch& watch = caller_.watch();
  while (!rest.empty()) {
    pause(style.keeps_alive);
    // A client takes no counters to the cluster that has replaced its own.
    if (style.hides_counter && watch.causes().has_met_recovery(counter_seen_) &&
        excluded("hidden counters after a forced recovery"))
      return false;
    const std::uint64_t repeats = watch.repeats().repeats();
    // The statement after BEGIN takes the snapshot. An earlier description is a read of its own.
    if (unit.steps.size() <= 1) unit.oldest = committed();
    const bool is_sql = rest.front().role == Role::read || rest.front().role == Role::write;
    if (style.describes && is_sql && rng_.chance(1, 3)) {
      const bool is_unsent = unit.steps.size() == 1 && unit.steps[0].statement.role == Role::begin;
      if (!describe_in(is_unsent ? new_unit() : unit, rest.front())) return false;
    }
    if (!run_in(unit, rest, std::min<std::size_t>(rest.size(), rng_.between(1, style.batch_max))))
      return false;
    if (watch.repeats().repeats() > repeats && !read_state_after_repeat(unit, style.state_queries))
      return false;
  }
  return true;
}

// Returns false if the transaction cannot go on.
bool RecordedConnection::read_state_after_repeat(Unit& unit, const StatementList& queries) {
  const auto is_savepoint = [](const UnitStep& step) {
    return step.statement.role == Role::savepoint;
  };
  if (caller_.watch().repeats().is_claimed() && std::ranges::any_of(unit.steps, is_savepoint))
    world_.trace().count(Sign::claimed_savepoint);
  // A transaction that has read its state is harder to repeat again.
  if (rng_.chance(1, 3)) return true;
  for (std::span<const hrana::Statement> rest = queries; !rest.empty();)
    if (!run_in(unit, rest, 1)) return false;
  return true;
}

// Runs some statements of `rest`, and removes them. Returns false if the transaction cannot go on.
bool RecordedConnection::run_in(Unit& unit, std::span<const hrana::Statement>& rest,
                                std::size_t count) {
  const bool is_last_call = count == rest.size() && rest.back().may_commit();
  const Told told = caller_.run(rest.first(count));
  note_settings(rest, told, true);
  const std::size_t done = told.seen.size();
  for (std::size_t i = 0; i < done; ++i) record(unit, rest[i], told, i);
  rest = rest.subspan(done);
  if (told.is_ok() || told.has_sql_error()) {
    note_state(unit, told);
    if (!is_last_call || !told.is_ok()) return caller_.stream().state() == StreamState::open;
  } else if (told.is_refused && !told.has_lost_objects) {
    rest = rest.subspan(1);
    return true;
  } else if (!is_last_call || rest.size() > 1) {
    const bool is_lost = told.kind != client::Outcome::Kind::error && !told.is_abandoned;
    if (is_lost && !unit.steps.empty() && rng_.chance(1, 2)) check_failed_transaction(unit);
    return false;
  } else {
    record(unit, rest.front(), told, done);
    unit.claim = told.claim;
    if (told.claim != Unit::Claim::committed) return false;
  }
  unit.claim = has_written(unit) ? Unit::Claim::committed : Unit::Claim::unknown;
  unit.newest = committed();
  unit.acknowledged = world_.now();
  return false;
}

// A careless program ignores the error. The rest of its transaction must not commit by itself.
void RecordedConnection::check_failed_transaction(const Unit& unit) {
  constexpr Rule kRule{"aborted transaction continued"};
  for (const char* const sql : {"SELECT count(*) FROM gen_0", "COMMIT"}) {
    const hrana::Statement next{.sql = sql};
    const Told told = caller_.run({&next, 1});
    if (told.has_lost_objects) object_.reset();
    world_.violations().judged(kRule);
    if (told.is_ok())
      world_.violations().report(
          world_.now(), kRule,
          fmt::format(
              "the real client lost the transaction of generated unit {}, and then ran '{}'",
              unit.number, sql));
  }
}

}  // namespace lockstep::sim::real_client
