#include "sim/features/transactions/oracles/stored_keys.h"

#include <fmt/format.h>

#include <variant>

#include "sim/oracles/plain_sqlite.h"

namespace lockstep::sim {
namespace {

// A table without rowids gives an error, and so no text.
std::string keys_and_writers(PlainSqlite& database, const std::string& table) {
  const std::string query = fmt::format(
      "SELECT group_concat(format('%d (op %s)', rowid, op), ', ' ORDER BY rowid) FROM {}", table);
  const sql::StatementResult result = database.read({query, {}});
  const auto* const rows = std::get_if<sql::Rows>(&result.outcome);
  const auto* const text = rows == nullptr ? nullptr : std::get_if<std::string>(&rows->cells.at(0));
  return text == nullptr ? "" : *text;
}

}  // namespace

std::string difference_in_keys(std::string stored, std::string expected) {
  PlainSqlite stored_rows(std::move(stored));
  PlainSqlite expected_rows(std::move(expected));
  for (const auto& [table, page] : expected_rows.root_pages()) {
    if (!table.starts_with(kHranaPrefix)) continue;
    const std::string got = keys_and_writers(stored_rows, table);
    const std::string right = keys_and_writers(expected_rows, table);
    if (got != right)
      return fmt::format("the stored rowids of {} are not the reported ones: {}", table,
                         difference(got, right));
  }
  return "";
}

std::string StoredKeys::difference_at(LogIndex index, std::string expected) {
  if (!replica_) replica_.emplace(unused_, TimePoint(), options_);
  while (replica_->status().applied < index) {
    const LogIndex next = replica_->status().applied.next();
    const raft::Entry* const entry = log_(next);
    if (entry == nullptr || !replica_->apply(*entry, {}))
      return fmt::format("the committed entry {} cannot be applied", next.value);
  }
  return difference_in_keys(replica_->file().value(), std::move(expected));
}

}  // namespace lockstep::sim
