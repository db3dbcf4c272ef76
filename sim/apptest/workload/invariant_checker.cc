#include "sim/apptest/workload/invariant_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "base/check.h"
#include "sim/apptest/workload/sql_text.h"
#include "sim/check/history/printable.h"
#include "sim/machine/trace_event.h"
#include "sim/oracles/plain_sqlite.h"
#include "sql/extensions.h"
#include "wire/page_entry.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kShownRows = 3;
constexpr std::size_t kShownBytes = 200;  // Of a row, and of an invariant's name.

// Plain SQLite with this process's extensions, on a copy of a new database.
class ScratchSqlite : public PlainSqlite {
 public:
  ScratchSqlite() : PlainSqlite(new_database()) {
    CHECK(sql::add_extensions(handle(), nullptr).has_value());
  }
};

struct ShownCell {
  std::string operator()(wire::Null /*null*/) const { return "NULL"; }
  std::string operator()(std::int64_t number) const { return std::to_string(number); }
  std::string operator()(double number) const { return fmt::format("{}", number); }
  std::string operator()(const std::string& text) const { return "'" + text + "'"; }
  std::string operator()(const sql::Bytes& blob) const {
    return fmt::format("(a blob of {} bytes)", blob.value.size());
  }
};

std::string offending_rows(const sql::Rows& rows) {
  const std::size_t width = rows.columns.size();
  const std::size_t count = rows.cells.size() / width;
  std::string text = fmt::format("returns {} row{}:", count, count == 1 ? "" : "s");
  for (std::size_t row = 0; row < std::min(count, kShownRows); ++row) {
    std::string line;
    for (std::size_t i = 0; i < width; ++i)
      line += fmt::format(" {}={}", rows.columns[i].name,
                          std::visit(ShownCell{}, rows.cells[row * width + i]));
    text += "\n " + check::printable(abbreviate(line, kShownBytes));
  }
  return text;
}

std::string error_text(const sql::StatementResult& result) {
  const auto* error = std::get_if<sql::SqlError>(&result.outcome);
  if (error == nullptr) return "";
  return error->text == "interrupted" ? "the query needs more than 10 million steps" : error->text;
}

std::string place_of(const SqlInvariant& invariant) {
  return fmt::format("\"{}\"", check::printable(abbreviate(invariant.name, kShownBytes)));
}

}  // namespace

InvariantChecker::InvariantChecker(std::vector<SqlInvariant> invariants)
    : invariants_(std::move(invariants)),
      skipped_because_(invariants_.size(), "nothing was committed") {}

std::optional<BrokenInvariant> InvariantChecker::apply(const raft::Entry& entry) {
  if (invariants_.empty() || !copy_.apply(entry)) return std::nullopt;
  return check(fmt::format("after the commit at index {}", entry.index.value));
}

std::optional<BrokenInvariant> InvariantChecker::start_from(std::string file) {
  copy_ = DatabaseCopy(std::move(file));
  return check("in the database that the run starts from");
}

std::optional<BrokenInvariant> InvariantChecker::check(const std::string& when) {
  std::optional<BrokenInvariant> broken;
  copy_.read([&](PlainSqlite& database) { broken = check_in(database, when); });
  return broken;
}

std::optional<BrokenInvariant> InvariantChecker::check_in(PlainSqlite& database,
                                                          const std::string& when) {
  skipped_.clear();
  for (std::size_t i = 0; i < invariants_.size(); ++i) {
    const SqlInvariant& invariant = invariants_[i];
    const sql::StatementResult result = database.read({.sql = invariant.sql, .parameters = {}});
    const std::string error = error_text(result);
    if (error.starts_with("no such table") || error.starts_with("no such column")) {
      if (!skipped_because_[i].empty()) skipped_because_[i] = error;
      skipped_.push_back(
          fmt::format("the invariant {} is not checked until its tables and columns exist: {}",
                      place_of(invariant), check::printable(error)));
      continue;
    }
    skipped_because_[i].clear();
    const auto* rows = std::get_if<sql::Rows>(&result.outcome);
    if (rows != nullptr && rows->cells.empty()) continue;
    const std::string found = rows != nullptr ? offending_rows(*rows)
                              : error.empty() ? "is not a query"
                                              : "fails: " + check::printable(error);
    return BrokenInvariant{
        .name = invariant.name,
        .text = fmt::format("{}, the invariant {} {}", when, place_of(invariant), found)};
  }
  return std::nullopt;
}

Status InvariantChecker::all_were_checked() const {
  for (std::size_t i = 0; i < invariants_.size(); ++i)
    if (!skipped_because_[i].empty())
      return fail(Errc::invalid,
                  fmt::format("the invariant {} could never be checked: {}",
                              place_of(invariants_[i]), check::printable(skipped_because_[i])));
  return {};
}

bool is_violation_of(const SqlInvariant& invariant, std::string_view text) {
  return text.substr(0, text.find('\n')).contains(", the invariant " + place_of(invariant) + " ");
}

bool changes_database(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::pages) return false;
  const auto decoded = wire::decode_page_entry(entry.payload.view());
  return decoded && (!decoded->header.begins || !decoded->changes.empty());
}

Status check_syntax(const SqlInvariant& invariant) {
  ScratchSqlite database;
  const std::string error = error_text(database.read({.sql = invariant.sql, .parameters = {}}));
  if (error.empty() || error.starts_with("no such table")) return {};
  if (invariant.line > 0) return error_at(invariant.line, error);
  return fail(Errc::invalid, check::printable(error));
}

Status check_workload_sql(const WorkloadFile& workload) {
  ScratchSqlite database;
  for (const UserStatement& statement : workload.setup) {
    const std::string error = error_text(database.read({.sql = statement.sql, .parameters = {}}));
    if (!error.empty()) return error_at(statement.line, error);
  }
  for (const SqlInvariant& invariant : workload.invariants) {
    const sql::StatementResult result = database.read({.sql = invariant.sql, .parameters = {}});
    if (sql::failed(result)) return error_at(invariant.line, error_text(result));
    const auto* rows = std::get_if<sql::Rows>(&result.outcome);
    if (rows == nullptr) return error_at(invariant.line, "the invariant is not a query");
    if (!rows->cells.empty())
      return error_at(invariant.line,
                      "the invariant already returns rows after the setup; it must select the rows "
                      "that violate it");
  }
  // EXPLAIN compiles a statement without running it, so the values do not matter.
  for (const UserTransaction& transaction : workload.transactions) {
    for (const UserStatement& statement : transaction.statements) {
      const std::string explain = "EXPLAIN " + statement.sql;
      const std::vector<wire::Parameter> nulls(statement.parameters.size());
      const std::string error = error_text(database.read({.sql = explain, .parameters = nulls}));
      if (!error.empty()) return error_at(statement.line, error);
    }
  }
  return {};
}

}  // namespace lockstep::sim
