#include "sql/stream/overtaken_tables.h"

#include <sqlite3_shim.h>

#include <algorithm>

#include "base/bugs.h"

namespace lockstep::sql {

void OvertakenTables::add(std::uint32_t root, std::int64_t rowid, bool is_overtaken) {
  const auto table = std::ranges::find(tables_, root, &Table::root);
  if (table == tables_.end()) {
    if (is_overtaken) tables_.push_back({root, position_, {rowid}});
    return;
  }
  table->own.insert(std::ranges::upper_bound(table->own, rowid), rowid);
}

int OvertakenTables::is_overtaker(void* table, long long rowid) {
  const std::vector<std::int64_t>& own = static_cast<const Table*>(table)->own;
  const std::int64_t first = LOCKSTEP_BUG(overtaker_between_own_keys) ? own.back() : own.front();
  const bool overtakes = rowid > first && !std::ranges::binary_search(own, std::int64_t{rowid});
  return overtakes && !LOCKSTEP_BUG(overtaken_lookup_unchecked) ? 1 : 0;
}

void OvertakenTables::check(sqlite3_stmt* statement) {
  if (LOCKSTEP_BUG(overtaken_scan_allowed)) return;
  for (Table& table : tables_) {
    const lockstep_sqlite3_overtaken overtaken{
        .table = table.root, .is_overtaker = &is_overtaker, .context = &table};
    if (!conflict_ && lockstep_sqlite3_scans(statement, &overtaken) != 0)
      conflict_ = table.position;
  }
}

}  // namespace lockstep::sql
