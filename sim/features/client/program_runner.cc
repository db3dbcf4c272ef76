#include "sim/features/client/program_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "sim/features/sql/transaction_sql.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim::real_client {

ProgramRunner::ProgramRunner(World& world, SimulatedPlatform& platform, client::Cluster& cluster,
                             Program program, Duration timeout, Rng rng)
    : world_(world),
      program_(program),
      rng_(rng),
      hidden_counters_(rng.derive("hidden counters")),
      sql_(generated::shared_sql(world)),
      watch_(world),
      caller_(world, cluster, watch_, program, timeout, rng.derive("calls")),
      connection_(world, caller_, sql_, generated::shared_units(world), rng.derive("pauses")),
      thread_(world.queue()) {
  platform.add_thread(thread_, watch_);
}

void ProgramRunner::run_programs(std::uint64_t count, TimePoint until) {
  thread_.start([this, count, until] {
    // The library does this for TEMP objects, and the shell while it waits for input.
    if (rng_.chance(1, 2)) caller_.stream().keep_alive();
    for (std::uint64_t i = 0; i < count && world_.now() < until; ++i) run_any_program();
  });
}

bool ProgramRunner::sets_quoting() const {
  return sql_.has_quoted_strings() && world_.upgrades().starts_at(wire::kQuotingVersion);
}

// Both programs send their first PRAGMAs in the request of the first statement.
void ProgramRunner::open() {
  using hrana::Role;
  connection_.set_later(
      {Role::setting, fmt::format("PRAGMA foreign_keys={:d}", rng_.chance(2, 3))});
  queries_ = {{.sql = "PRAGMA foreign_keys"}};
  if (program_ == Program::library && rng_.chance(1, 16))
    connection_.set_later({Role::setting, "PRAGMA query_only=1"});
  if (!sets_quoting() || rng_.chance(1, 3)) return;
  const generated::StatementList settings = {sql_.quoting_setting(), sql_.quoting_setting()};
  if (rng_.chance(1, 2)) return connection_.set(settings);
  for (const hrana::Statement& each : settings) connection_.set_later(each);
}

void ProgramRunner::run_any_program() {
  if (rng_.chance(1, 8)) connection_.reconnect();
  if (connection_.is_new()) open();
  // The shell does this after some failures.
  if (program_ == Program::shell && rng_.chance(1, 12)) connection_.reset();
  connection_.pause(true);
  if (rng_.chance(1, 8)) connection_.set({draw_setting()});
  if (rng_.chance(1, connection_.has_object() ? 4 : 20)) change_object();
  if (connection_.is_new()) return;
  const std::uint64_t repeats = watch_.repeats().repeats();
  run_drawn_program();
  if (connection_.is_new()) return;
  // These show whether the connection's state has survived the program.
  if (watch_.repeats().repeats() > repeats) return read_state();
  if (hidden_counters_.chance(1, 10)) run_with_hidden_counter();
  if (rng_.chance(1, 5)) connection_.run({sql_.counters()});
  if (rng_.chance(1, 5)) connection_.run({queries_[rng_.below(queries_.size())]});
  if (rng_.chance(1, 10)) read_total_changes();
}

generated::StatementList ProgramRunner::state_queries() const {
  generated::StatementList all = {{.sql = "SELECT last_insert_rowid()"}};
  if (sql_.has_exact_change_counts()) all.front().sql += ", changes()";
  for (const hrana::Statement& each : queries_)
    if (std::ranges::count(all, each.sql, &hrana::Statement::sql) == 0) all.push_back(each);
  return all;
}

void ProgramRunner::read_state() {
  for (const hrana::Statement& each : state_queries()) connection_.run({each});
  read_total_changes();
}

// Plain SQLite cannot be given an earlier total, so the StateOracle judges this query.
void ProgramRunner::read_total_changes() {
  connection_.set({{.sql = "SELECT total_changes()"}});
}

void ProgramRunner::run_drawn_program() {
  const std::uint64_t percent = rng_.below(100);
  if (percent < 30) {
    run_statement(sql_.write());
  } else if (percent < 40) {
    run_statement(draw_query());
  } else if (percent < 44) {
    const generated::ClientSql::Migration migration = sql_.migration();
    run_statement(migration.change);
    run_statement(migration.query);
  } else if (percent < 52) {
    run_batch();
  } else if (percent < 57) {
    run_read_transaction();
  } else if (percent < 59) {
    send_transaction(
        {{hrana::Role::begin_immediate, "BEGIN IMMEDIATE"}, {hrana::Role::commit, "COMMIT"}});
  } else if (percent < 65 && connection_.has_foreign_keys()) {
    run_with_failing_commit();
  } else {
    run_transaction();
  }
}

// The client keeps and hashes a row with a value of 64 KiB in another way than the rows around it.
hrana::Statement ProgramRunner::draw_query() {
  if (!rng_.chance(1, 25)) return sql_.query();
  return {.sql = fmt::format("SELECT id, b, zeroblob(65536 * (id % 3 = {})) AS large FROM gen_0 "
                             "ORDER BY id LIMIT 3",
                             rng_.below(3))};
}

// The library asks for a description in sqlite3_prepare().
void ProgramRunner::run_statement(const hrana::Statement& statement) {
  if (program_ == Program::library && rng_.chance(1, 5)) connection_.describe(statement);
  connection_.run({statement});
}

void ProgramRunner::run_batch() {
  generated::StatementList statements;
  for (std::uint64_t left = rng_.between(2, 3); left > 0; --left)
    statements.push_back(sql_.statement());
  connection_.run(std::move(statements));
}

hrana::Statement ProgramRunner::draw_setting() {
  const generated::StatementList setting = sql_.setting();
  queries_.push_back(setting.back());
  return setting.front();
}

void ProgramRunner::change_object() {
  queries_.push_back({.sql = "SELECT * FROM gen_temp"});
  if (connection_.has_object()) return connection_.drop_object();
  connection_.set({sql_.temporary_objects().front()});
  if (!connection_.has_object() || !rng_.chance(1, 3)) return;
  // Keep-alives alone meet what happens to the stream meanwhile.
  for (int i = 0; i < 2; ++i) {
    thread_.sleep(draw_between(rng_, {}, seconds(2)));
    caller_.stream().keep_alive();
  }
  connection_.run({queries_.back()});
}

void ProgramRunner::run_transaction() {
  using hrana::Role;
  generated::StatementList last;
  if (rng_.chance(1, 8)) {
    last = sql_.setting();
    queries_.push_back(last.back());
  } else if (rng_.chance(1, 4)) {
    last = {queries_[rng_.below(queries_.size())]};
  }
  generated::StatementList all = generated::draw_transaction(sql_, rng_, sets_quoting(), last);
  if (rng_.chance(1, 4))
    all.insert(all.begin() + static_cast<std::ptrdiff_t>(rng_.between(1, all.size() - 1)),
               draw_setting());
  if (all.back().role == Role::commit && rng_.chance(1, 8)) {
    all.front() = {Role::savepoint, "SAVEPOINT outermost"};
    all.back() = {Role::release, "RELEASE outermost"};
  }
  generated::StatementList sequel = {sql_.write(), all.back()};
  send_transaction(std::move(all), std::move(sequel));
}

// A deferred foreign key fails the commit. The program then removes the cause, and commits again.
void ProgramRunner::run_with_failing_commit() {
  using hrana::Role;
  using Step = hrana::Statement;
  const bool is_savepoint = rng_.chance(1, 4);
  const Step end =
      is_savepoint ? Step{Role::release, "RELEASE outermost"} : Step{Role::commit, "COMMIT"};
  generated::StatementList all = {
      is_savepoint ? Step{Role::savepoint, "SAVEPOINT outermost"} : Step{Role::begin, "BEGIN"},
      sql_.write(),
      {Role::savepoint, "SAVEPOINT intact"},
      {Role::write,
       "CREATE TABLE gen_orphan(id INTEGER PRIMARY KEY, "
       "parent REFERENCES gen_orphan DEFERRABLE INITIALLY DEFERRED)"},
      {Role::write, "INSERT INTO gen_orphan VALUES(1, 2)"},
      end};
  const Step remedy = rng_.chance(1, 2) ? Step{Role::rollback_to, "ROLLBACK TO intact"}
                                        : Step{Role::write, "DROP TABLE gen_orphan"};
  send_transaction(std::move(all), {remedy, sql_.statement(), end});
}

void ProgramRunner::run_read_transaction() {
  generated::StatementList all = {{hrana::Role::begin, "BEGIN"}};
  for (std::uint64_t left = rng_.between(2, 5); left > 0; --left)
    all.push_back(rng_.chance(1, 2) ? hrana::Statement{.sql = RandomSql::dump()} : draw_query());
  all.push_back({hrana::Role::commit, "COMMIT"});
  send_transaction(std::move(all));
}

// The transaction stores a rowid from before it, which neither its text nor its results show. A
// connection with TEMP objects is never repeated, and one that has lost the value would store 0.
void ProgramRunner::run_with_hidden_counter() {
  using hrana::Role;
  if (connection_.has_object()) return;
  connection_.run({{Role::write, "REPLACE INTO gen_extra(id, a) VALUES(2, 2)"}});
  if (!connection_.run({{.sql = "SELECT last_insert_rowid()"}})) return;
  connection_.run_transaction(
      {{Role::begin, "BEGIN"},
       {Role::write, "CREATE VIEW gen_last AS SELECT last_insert_rowid() AS id"},
       {Role::write, "REPLACE INTO gen_extra(id, a) SELECT 1, id FROM gen_last"},
       {Role::write, "DROP VIEW gen_last"},
       {Role::commit, "COMMIT"}},
      {.hides_counter = true});
  connection_.run({{.sql = "SELECT id, a FROM gen_extra ORDER BY id"}});
}

// The library sends one statement at a time, and so does the shell unless it runs a script.
void ProgramRunner::send_transaction(generated::StatementList statements,
                                     generated::StatementList sequel) {
  RecordedConnection::TransactionStyle style{.describes = program_ == Program::library,
                                             .keeps_alive = program_ == Program::shell,
                                             .state_queries = state_queries(),
                                             .sequel = std::move(sequel)};
  style.state_queries.push_back({.sql = "PRAGMA defer_foreign_keys"});
  if (program_ == Program::shell && rng_.chance(2, 3)) {
    style.batch_max = one_of<std::size_t>(rng_, {3, 100});
    style.begins_later = style.wants_fixed_time = statements.front().begins();
  }
  connection_.run_transaction(std::move(statements), style);
}

}  // namespace lockstep::sim::real_client
