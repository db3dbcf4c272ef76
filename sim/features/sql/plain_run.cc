#include "sim/features/sql/plain_run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "sim/features/sql/client_sql.h"
#include "sim/features/sql/db_response.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/differential.h"
#include "sim/oracles/plain_sqlite.h"

namespace lockstep::sim::generated {
namespace {

struct ViewOfCell {
  wire::Value operator()(const std::string& text) const { return std::string_view(text); }
  wire::Value operator()(const sql::Bytes& blob) const { return wire::BlobBytes{blob.value}; }
  wire::Value operator()(const auto& other) const { return other; }
};

// The command points into the request.
wire::Command command_for(const DbRequest& request, bool foreign_keys) {
  wire::Command command{.kind = wire::CommandKind::request,
                        .foreign_keys = foreign_keys,
                        .stamp = {},
                        .statements = {}};
  for (const hrana::Statement& text : request.texts) {
    wire::Statement& statement = command.statements.emplace_back();
    statement.sql = text.sql;
    for (const hrana::Argument& each : text.arguments)
      statement.parameters.push_back({each.name, std::visit(ViewOfCell{}, each.value)});
  }
  return command;
}

// Removes the step's statement, and those before it, from `observed`.
hrana::Outcome run_step(hrana::PlainSession& session, const UnitStep& step,
                        std::span<const StreamStatement>& observed) {
  if (step.is_described) return session.describe(step.statement.sql);
  if (!has_leader_inputs(step.statement) || (step.seen && step.seen->has_failed()))
    return session.run(step.statement);
  const auto found = std::ranges::find_if(observed, [&step](const StreamStatement& each) {
    return each.command.contains(step.statement.sql);
  });
  if (found == observed.end()) return session.run(step.statement);
  const wire::Command command = wire::decode_command(found->command).value();
  session.set_stamp(command.stamp, command.seed);
  ReportedKeys keys(found->keys);
  const KeyChoice choice = found->keys.empty() ? KeyChoice() : KeyChoice(std::ref(keys));
  observed = {found + 1, observed.end()};
  return session.run(step.statement, choice);
}

std::string compare_step(const UnitStep& step, const hrana::Outcome& seen,
                         hrana::Outcome expected) {
  // SQLite shows the column of the internal query that checks a STRICT table's rows.
  if (step.statement.sql.starts_with("ALTER") && !step.is_described) expected.columns.clear();
  // SQLite has no message for a wrong number of arguments.
  if (expected.message.empty()) expected.message = seen.message;
  if (!step.wants_rows) expected.rows.clear();
  const auto is_column = [&](const std::string& name) {
    return expected.columns.contains(name + ' ');
  };
  if (seen.names && (step.statement.sql.starts_with("ALTER") ||
                     (seen.names->empty() == expected.columns.empty() &&
                      std::ranges::all_of(*seen.names, is_column))))
    expected.columns = expected.rowid = "";
  if (seen.text() == expected.text()) return "";
  return fmt::format("{}: {}", step.statement.text(), difference(seen.text(), expected.text()));
}

std::string fact_difference(const UnitStep& step, const char* what, const std::string& got,
                            const std::string& right) {
  if (got == right) return "";
  return fmt::format("{}: {}: {}", step.statement.text(), what, difference(got, right));
}

// Compares the facts of the option c-api, except the counters. The session has just run the step.
std::string compare_facts(hrana::PlainSession& session, const UnitStep& step,
                          const hrana::Outcome& expected) {
  const hrana::Outcome& seen = step.seen.value();
  if (step.leaves_transaction_open == session.is_autocommit())
    return fact_difference(step, "in a transaction", session.is_autocommit() ? "yes" : "no",
                           session.is_autocommit() ? "no" : "yes");
  // An error without a message is the server's, such as a wrong number of arguments.
  // FTS5 passes on the extended code of an inner statement only if the connection has asked for
  // such codes, which the server's has and this one has not.
  const bool is_comparable =
      !expected.message.empty() &&
      !(expected.code == "SQLITE_CONSTRAINT" && step.statement.sql.contains("gen_text"));
  if (!seen.extended_code.empty() && is_comparable &&
      seen.extended_code != std::to_string(session.extended_code()))
    return fact_difference(step, "extended_code", seen.extended_code,
                           std::to_string(session.extended_code()));
  if (!seen.origins.empty()) {
    std::string origins;
    for (const auto& each : session.origins(step.statement.sql))
      origins += fmt::format("{}.{}.{};", each.database, each.table, each.column);
    if (origins != seen.origins) return fact_difference(step, "origins", seen.origins, origins);
  }
  return "";
}

// `has_reset_changes` means that an SQLITE_ERROR at run time has set changes() to 0 in this unit.
std::string compare_counters(const hrana::PlainSession& session, const Unit& unit,
                             const UnitStep& step, bool has_reset_changes) {
  const hrana::Outcome& seen = step.seen.value();
  // The counters include the earlier units of the stream, which this session has not run.
  if (seen.counters.empty() || unit.follows) return "";
  std::vector counters = {session.last_rowid(), session.changes(), session.total_changes()};
  counters.resize(seen.counters.size());
  // A new stream reports 0 changes also after an SQLITE_ERROR at compile time, which leaves them as
  // they were. The real client cannot tell the two apart, and keeps the value of the lost stream.
  if (unit.counters && has_reset_changes && counters.size() > 1 && counters[1] == 0 &&
      seen.counters[1] == std::to_string(unit.counters->rows_affected) &&
      excluded("the count of changes after an SQLITE_ERROR"))
    counters[1] = unit.counters->rows_affected;
  return fact_difference(step, "counters", fmt::to_string(fmt::join(seen.counters, ", ")),
                         fmt::to_string(fmt::join(counters, ", ")));
}

bool changes_rows(std::string_view sql) {
  // Triggers and foreign keys have these words in their definitions.
  if (sql.contains("CREATE ") || sql.contains("ALTER ")) return false;
  return sql.contains("INSERT") || sql.contains("REPLACE") || sql.contains("UPDATE") ||
         sql.contains("DELETE");
}

// FTS5 writes its index at a commit or a savepoint, which leaves the count of its own last
// statement in changes(). A node sets savepoints of its own with check_vectors, and PlainSqlite
// does so before it reloads the schema.
void forget_counts_of_full_text(const DbRequest& request, RequestRun& run) {
  bool has_full_text_write = false;
  auto result = run.result.statements.begin();
  for (const hrana::Statement& text : request.texts) {
    if (text.sql.empty() || result == run.result.statements.end()) continue;
    auto* const counters = std::get_if<sql::Counters>(&result++->outcome);
    if (changes_rows(text.sql))
      has_full_text_write |= text.sql.contains("gen_text");
    else if (has_full_text_write && counters != nullptr &&
             excluded("the count of changes that FTS5 leaves"))
      counters->rows_affected = kUnknownCounter;
  }
  if (has_full_text_write) run.counters.rows_affected = kUnknownCounter;
}

}  // namespace

StreamRun run_steps(const std::string& file, hrana::PlainSession& staging, const Unit& unit,
                    std::size_t count, std::span<const StreamStatement> observed) {
  hrana::PlainSession session(unit.foreign_keys);
  session.load(file, staging);
  for (const hrana::Statement& each : unit.setup) session.run(each);
  if (unit.counters) session.set_counters(*unit.counters);
  StreamRun run;
  bool has_reset_changes = false;
  for (const UnitStep& step : std::span(unit.steps).first(count)) {
    const std::int64_t changes = session.changes();
    hrana::Outcome outcome = run_step(session, step, observed);
    has_reset_changes |= outcome.code == "SQLITE_ERROR" && session.changes() != changes;
    run.has_failed = outcome.has_failed();
    // The last rowid may be that of an earlier unit of the stream.
    if (step.seen && unit.follows && session.last_rowid() == 0) outcome.rowid = step.seen->rowid;
    if (unit.counters) outcome.rowid.clear();
    if (run.has_failed && unit.has_succeeded)
      run.difference = "its sequence succeeded; expected " + outcome.text();
    if (step.seen) run.difference = compare_step(step, *step.seen, outcome);
    if (step.seen && run.difference.empty()) run.difference = compare_facts(session, step, outcome);
    bool is_unvalidated = step.is_described;
    if (step.seen && run.difference.empty()) {
      run.difference = compare_counters(session, unit, step, has_reset_changes);
      is_unvalidated = step.seen->counters.size() > 1 || step.seen->has_failed();
    }
    if (is_unvalidated && !run.difference.empty())
      run.unvalidated_step = static_cast<std::size_t>(&step - unit.steps.data());
    if (!run.difference.empty() || (run.has_failed && (!step.seen || session.is_autocommit())))
      break;
  }
  session.roll_back();
  run.file = session.file();
  return run;
}

RequestRun run_write(const std::string& file, const DbRequest& request, bool foreign_keys,
                     const sql::Counters& counters, const ExecutedWrite& write) {
  const wire::Command stamped = wire::decode_command(write.command).value();
  wire::Command command = command_for(request, foreign_keys);
  if (request.route != DbRequest::Route::request) command.kind = wire::CommandKind::execute;
  command.transaction = request.transaction;
  command.no_parse = request.noparse;
  command.stamp = stamped.stamp;
  command.seed = stamped.seed;
  PlainSqlite plain(file);
  plain.set_counters(counters);
  sql::CommandResult result =
      plain.run(command, write.reserved.empty() ? KeyChoice() : keys_above(write.reserved));
  RequestRun run{.result = std::move(result), .counters = plain.counters(), .file = plain.file()};
  forget_counts_of_full_text(request, run);
  return run;
}

sql::CommandResult run_read(const std::string& file, const DbRequest& request, bool foreign_keys) {
  wire::Command command = command_for(request, foreign_keys);
  const char* const begin =
      request.transaction ? "PRAGMA query_only = ON; BEGIN" : "PRAGMA query_only = ON";
  command.statements.insert(command.statements.begin(), {begin, {}});
  command.statements.push_back({"ROLLBACK", {}});
  sql::CommandResult result = PlainSqlite(file).run(command);
  result.statements.pop_back();
  result.statements.erase(result.statements.begin());
  for (sql::StatementResult& each : result.statements) {
    auto* const error = std::get_if<sql::SqlError>(&each.outcome);
    if (error != nullptr && error->text == "attempt to write a readonly database")
      error->text = "attempt to change database via query operation";
  }
  return result;
}

}  // namespace lockstep::sim::generated
