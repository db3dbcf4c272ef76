#include "sql/long_result.h"

#include "base/instruments.h"

namespace lockstep::sql {
namespace {

constexpr Tunable<std::size_t> kShortBytes{"large_result_bytes", 64u << 10};

std::size_t bytes_of(const Cell& cell) {
  if (const auto* text = std::get_if<std::string>(&cell)) return text->size();
  if (const auto* blob = std::get_if<Bytes>(&cell)) return blob->value.size();
  return 0;
}

}  // namespace

bool is_long(const CommandResult& result) {
  const std::size_t limit = kShortBytes();
  std::size_t bytes = result.error.size();
  for (const auto& statement : result.statements) {
    bytes += sizeof statement;
    if (const auto* error = std::get_if<SqlError>(&statement.outcome)) bytes += error->text.size();
    if (bytes >= limit) return true;
    const auto* rows = std::get_if<Rows>(&statement.outcome);
    if (rows == nullptr || rows->columns.empty()) continue;
    const std::size_t count = rows->cells.size() / rows->columns.size();
    bytes += rows->columns.size() * sizeof(Column) + rows->columns.bytes();
    if (count > 1) bytes += rows->columns.bytes_of_names() * count;
    for (std::size_t i = 0; i < rows->cells.size() && bytes < limit; ++i)
      bytes += sizeof(Cell) + bytes_of(rows->cells[i]);
    if (bytes >= limit) return true;
  }
  return bytes >= limit;
}

std::uint64_t bytes_of_rows(const CommandResult& result) {
  constexpr std::size_t kLookedAt = 20'000;
  std::uint64_t cells = 0;
  std::uint64_t seen = 0;
  std::uint64_t bytes = 0;  // of those
  std::uint64_t columns = 0;
  std::uint64_t texts = result.error.size();  // of those, and of errors
  for (std::size_t i = 0; i < result.statements.size() && i < kLookedAt; ++i) {
    if (const auto* error = std::get_if<SqlError>(&result.statements[i].outcome))
      texts += error->text.size();
    const auto* rows = std::get_if<Rows>(&result.statements[i].outcome);
    if (rows == nullptr) continue;
    cells += rows->cells.size();
    if ((columns += rows->columns.size()) <= kLookedAt) texts += rows->columns.bytes();
    for (std::size_t k = 0; k < rows->cells.size() && seen < kLookedAt; ++k, ++seen)
      bytes += sizeof(Cell) + bytes_of(rows->cells[k]);
  }
  return texts + (seen == 0 ? 0 : bytes / seen * cells);
}

}  // namespace lockstep::sql
