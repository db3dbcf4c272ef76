#include "sim/features/transactions/ordered_statements.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::hrana {
namespace {

Draft ordered_write(std::string sql, std::vector<sql::Cell> values = {}) {
  return {.role = Role::write, .sql = std::move(sql), .values = std::move(values)};
}

}  // namespace

Drafts ordered_schema(std::int64_t& next_tag) {
  Drafts all;
  for (const char* table :
       {"hr_ledger(id INTEGER PRIMARY KEY AUTOINCREMENT, amount, balance, op)",
        "hr_jobs(id INTEGER PRIMARY KEY, taken_by, op)", "hr_documents(id INTEGER PRIMARY KEY, op)",
        "hr_history(id INTEGER PRIMARY KEY, document, at, op)"})
    all.push_back(
        ordered_write(fmt::format("CREATE TABLE /* {} */ IF NOT EXISTS {}", next_tag++, table)));
  all.push_back(ordered_write(fmt::format(
      "CREATE TRIGGER /* {} */ IF NOT EXISTS hr_edited AFTER UPDATE ON hr_documents BEGIN INSERT "
      "INTO hr_history(document, at, op) VALUES(new.id, CAST(julianday() * 86400000 AS INT), "
      "new.op); END",
      next_tag++)));
  all.push_back(
      ordered_write("INSERT OR IGNORE INTO hr_documents VALUES(1, ?), (2, 0)", {next_tag++}));
  return all;
}

Drafts ordered_action(Rng& rng, std::int64_t& next_tag) {
  const auto small = static_cast<std::int64_t>(rng.between(1, 2));
  switch (rng.below(8)) {
    case 0:
      return {ordered_write(
          "INSERT INTO hr_ledger(amount, balance, op) VALUES(?, ? + coalesce((SELECT balance FROM "
          "hr_ledger ORDER BY id DESC LIMIT 1), 0), ?)",
          {small, small, next_tag++})};
    case 1:
      return {ordered_write("INSERT INTO hr_jobs(op) VALUES(?)", {next_tag++}),
              {.sql = "SELECT max(id) FROM hr_jobs"}};
    case 2:
      return {ordered_write(
          "UPDATE hr_jobs SET taken_by = ? WHERE id = (SELECT min(id) FROM hr_jobs WHERE taken_by "
          "IS NULL) RETURNING op",
          {next_tag++})};
    default:
      // The client sees neither the key nor the time, so a repeat succeeds with other ones.
      return {ordered_write("UPDATE hr_documents SET op = ? WHERE id = ?", {next_tag++, small})};
  }
}

Drafts ordered_dump() {
  return {{.sql = "SELECT * FROM hr_ledger ORDER BY id"},
          {.sql = "SELECT * FROM hr_jobs ORDER BY id"},
          {.sql = "SELECT * FROM hr_documents ORDER BY id"},
          {.sql = "SELECT id, document, op FROM hr_history ORDER BY id"},
          {.sql = kHistoryTimes}};
}

}  // namespace lockstep::sim::hrana
