#include "sim/features/client/program_runner.h"

#include <fmt/format.h>

#include <algorithm>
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
  if (rng_.chance(1, 8)) change_setting();
  if (rng_.chance(1, connection_.has_object() ? 4 : 20)) change_object();
  if (connection_.is_new()) return;
  const std::uint64_t percent = rng_.below(100);
  if (percent < 30) {
    run_statement(sql_.write());
  } else if (percent < 40) {
    run_statement(sql_.query());
  } else if (percent < 44) {
    const generated::ClientSql::Migration migration = sql_.migration();
    run_statement(migration.change);
    run_statement(migration.query);
  } else if (percent < 52) {
    run_batch();
  } else if (percent < 57) {
    run_read_transaction();
  } else {
    run_transaction();
  }
  if (!connection_.is_new() && hidden_counters_.chance(1, 10)) run_with_hidden_counter();
  // These show whether the connection's state has survived the program.
  if (connection_.is_new()) return;
  if (rng_.chance(1, 5)) connection_.run({sql_.counters()});
  if (rng_.chance(1, 5)) connection_.run({queries_[rng_.below(queries_.size())]});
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

void ProgramRunner::change_setting() {
  const generated::StatementList setting = sql_.setting();
  connection_.set({setting.front()});
  queries_.push_back(setting.back());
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
  if (all.back().role == Role::commit && rng_.chance(1, 8)) {
    all.front() = {Role::savepoint, "SAVEPOINT outermost"};
    all.back() = {Role::release, "RELEASE outermost"};
  }
  send_transaction(std::move(all));
}

void ProgramRunner::run_read_transaction() {
  generated::StatementList all = {{hrana::Role::begin, "BEGIN"}};
  for (std::uint64_t left = rng_.between(2, 5); left > 0; --left)
    all.push_back(rng_.chance(1, 2) ? hrana::Statement{.sql = RandomSql::dump()} : sql_.query());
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
void ProgramRunner::send_transaction(generated::StatementList statements) {
  RecordedConnection::TransactionStyle style{.describes = program_ == Program::library,
                                             .keeps_alive = program_ == Program::shell};
  if (program_ == Program::shell && rng_.chance(2, 3)) {
    style.batch_max = one_of<std::size_t>(rng_, {3, 100});
    style.begins_later = style.wants_fixed_time = statements.front().begins();
  }
  connection_.run_transaction(std::move(statements), style);
}

}  // namespace lockstep::sim::real_client
