#include "sim/features/descriptions/schema_history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string_view>
#include <utility>

#include "base/check.h"
#include "sim/features/transactions/oracles/plain_session.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim::descriptions {

std::string answer_text(const hrana::Outcome& outcome) {
  if (!outcome.is_ok()) return "error: " + outcome.message;
  return fmt::format("{} {} {}", outcome.columns, outcome.origins, outcome.rows);
}

SchemaHistory::SchemaHistory(Rng rng) : rng_(rng) {
  Schema& schema = draw_schema();
  schema.is_committed = true;
  sent_.push_back(&schema);
}

// The defaults tell the schemas apart, and the view's column changes only its origin.
SchemaHistory::Schema& SchemaHistory::draw_schema() {
  std::vector<std::string> columns;
  for (const char name : std::string_view(one_of(rng_, {"abc", "ab", "cba", "bc", "ac", "a"}))) {
    const char* const type = one_of(rng_, {"INT", "INT", "TEXT"});
    columns.push_back(
        fmt::format("{} {} DEFAULT {}", name, type, 10 * schemas_.size() + columns.size()));
  }
  const char* const source = one_of(rng_, {"hr_left", "hr_right"});
  const char* const parent = one_of(rng_, {"", " REFERENCES hr_missing"});
  return schemas_.emplace_back(
      Schema{{"CREATE TABLE IF NOT EXISTS hr_left(a INT)",
              "CREATE TABLE IF NOT EXISTS hr_right(a INT)", "DROP TABLE IF EXISTS hr_shape",
              fmt::format("CREATE TABLE IF NOT EXISTS hr_shape({})", fmt::join(columns, ", ")),
              "REPLACE INTO hr_shape(rowid) VALUES(1)", "DROP VIEW IF EXISTS hr_view",
              fmt::format("CREATE VIEW IF NOT EXISTS hr_view AS SELECT a FROM {}", source),
              "DROP TABLE IF EXISTS hr_child",
              fmt::format("CREATE TABLE IF NOT EXISTS hr_child(a{})", parent)}});
}

SchemaHistory::Schema* SchemaHistory::begin_migration() {
  return std::exchange(is_migrating_, true) ? nullptr : &draw_schema();
}

void SchemaHistory::end_migration(Schema& schema, std::optional<bool> has_committed) {
  is_migrating_ = false;
  if (!has_committed) return;
  ++clock_;
  if (!*has_committed) {
    schema.is_lost = true;
    schema.until = clock_;
    return;
  }
  for (Schema* const earlier : sent_)
    if (earlier->is_committed && earlier->until > clock_) earlier->until = clock_;
  schema.is_committed = true;
}

SchemaHistory::Schemas SchemaHistory::possible(Tick since, bool includes_lost) const {
  Schemas found;
  for (Schema* const each : sent_)
    if (each->until > since && (includes_lost || !each->is_lost)) found.push_back(each);
  return found;
}

const std::string& SchemaHistory::answer(Schema& schema, const Question& question) {
  const std::string& sql = question.statement.sql;
  std::string& known =
      schema.answers[fmt::format("{} {} {}", question.describes, sql, question.setup)];
  if (!known.empty()) return known;
  hrana::PlainSession plain(false);
  for (const std::string& each : schema.script) CHECK(plain.run({.sql = each}).is_ok());
  for (const std::string& each : question.setup) CHECK(plain.run({.sql = each}).is_ok());
  if (!question.describes) return known = answer_text(plain.run(question.statement));
  hrana::Outcome outcome = plain.describe(sql);
  for (const auto& each : plain.origins(sql))
    outcome.origins += fmt::format("{}.{}.{};", each.database, each.table, each.column);
  return known = answer_text(outcome);
}

}  // namespace lockstep::sim::descriptions
