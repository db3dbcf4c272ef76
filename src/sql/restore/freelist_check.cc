#include "sql/restore/freelist_check.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "sql/util/big_endian.h"
#include "sql/util/file_header.h"
#include "sql/util/row_values.h"

namespace lockstep::sql {
namespace {

using OwnedQuery = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

OwnedQuery prepare_query(sqlite3* db, const char* sql) {
  sqlite3_stmt* statement = nullptr;
  sqlite3_prepare_v2(db, sql, -1, &statement, nullptr);
  return {statement, sqlite3_finalize};
}

// The view is valid until the next call. It is empty if there is no such page.
std::string_view page_at(sqlite3_stmt* pages, std::uint32_t number) {
  sqlite3_reset(pages);
  sqlite3_bind_int64(pages, 1, number);
  return sqlite3_step(pages) == SQLITE_ROW ? blob_at(pages, 0) : "";
}

// Marks the free pages ("Database File Format", 1.5). Returns false if the list is malformed.
bool find_free_pages(sqlite3_stmt* pages, std::vector<bool>& is_free) {
  constexpr std::size_t kFirstTrunkAt = 32;
  constexpr std::size_t kLeavesAt = 8;
  const auto mark = [&is_free](std::uint32_t number) {
    if (number < 2 || number >= is_free.size() || is_free[number]) return false;
    is_free[number] = true;
    return true;
  };
  const std::string_view first = page_at(pages, 1);
  if (first.empty()) return false;
  const std::uint32_t declared = big32(first.data() + kFreePagesAt);
  for (std::uint32_t trunk = big32(first.data() + kFirstTrunkAt); trunk != 0;) {
    const std::string_view page = page_at(pages, trunk);
    if (page.empty() || !mark(trunk)) return false;
    const std::size_t leaves = big32(page.data() + 4);
    if (leaves > (page.size() - kLeavesAt) / 4) return false;
    for (std::size_t i = 0; i < leaves; ++i)
      if (!mark(big32(page.data() + kLeavesAt + 4 * i))) return false;
    trunk = big32(page.data());
  }
  return std::ranges::count(is_free, true) == std::int64_t{declared};
}

}  // namespace

std::string freelist_objection(sqlite3* db) {
  const OwnedQuery size = prepare_query(
      db,
      "SELECT page_count FROM pragma_page_count, sqlite_schema WHERE type IN ('table','view') AND "
      "rootpage=0 LIMIT 1");
  const OwnedQuery pages = prepare_query(db, "SELECT data FROM sqlite_dbpage WHERE pgno=?");
  // A table of the file may hide one of these.
  const OwnedQuery used = prepare_query(db, "SELECT pageno FROM dbstat('main')");
  if (!size || !pages || !used || sqlite3_step(size.get()) != SQLITE_ROW) return "";
  std::vector<bool> is_free(static_cast<std::size_t>(sqlite3_column_int64(size.get(), 0)) + 1);
  if (!find_free_pages(pages.get(), is_free)) return "its list of free pages is corrupt";
  while (sqlite3_step(used.get()) == SQLITE_ROW) {
    const auto number = static_cast<std::size_t>(sqlite3_column_int64(used.get(), 0));
    if (number < is_free.size() && is_free[number])
      return fmt::format("it is corrupt: page {} is both free and in use", number);
  }
  return "";
}

}  // namespace lockstep::sql
