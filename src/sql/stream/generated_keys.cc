#include "sql/stream/generated_keys.h"

#include <algorithm>
#include <limits>

#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/stream/overtaken_tables.h"

namespace lockstep::sql {

KeyChooser::KeyChooser(const KeyRules& rules)
    : rules_(rules),
      hook_{.choose = &on_new_rowid,
            .context = this,
            .virtual_table_chose = 0,
            .reports_all_rows = rules.overtaken != nullptr ? 1 : 0} {}

lockstep_sqlite3_rowid_hook* KeyChooser::hook() {
  const bool is_needed =
      !rules_.reserved.empty() || !rules_.supplied.empty() || rules_.chosen != nullptr;
  return is_needed ? &hook_ : nullptr;
}

sqlite3_int64 KeyChooser::on_new_rowid(void* self, lockstep_sqlite3_new_rowid* request) {
  KeyChooser& chooser = *static_cast<KeyChooser*>(self);
  Table& table = chooser.table_of(*request);
  const std::int64_t rowid = chooser.choose(*request, table);
  if (chooser.rules_.chosen != nullptr) chooser.rules_.chosen->push_back({table.id, rowid});
  if (chooser.rules_.overtaken != nullptr)
    chooser.rules_.overtaken->add(table.root, rowid, rowid < request->natural);
  return rowid;
}

KeyChooser::Table& KeyChooser::table_of(const lockstep_sqlite3_new_rowid& request) {
  const auto known = std::ranges::find(tables_, request.table, &Table::root);
  if (known != tables_.end()) return *known;
  return tables_.emplace_back(request.table, table_id(lockstep_sqlite3_rowid_table_name(&request)));
}

std::int64_t KeyChooser::choose(lockstep_sqlite3_new_rowid& request, Table& table) {
  if (!rules_.supplied.empty()) {
    const GeneratedKey key = rules_.supplied.front();
    rules_.supplied = rules_.supplied.subspan(1);
    if (key.table == table.id && table.takes_supplied) {
      if (LOCKSTEP_BUG(reserved_key_unchecked) ||
          lockstep_sqlite3_rowid_is_free(&request, key.rowid) != 0)
        return key.rowid;
      LOCKSTEP_DEFENCE(reserved_rowid_taken);
      table.takes_supplied = false;
    }
  }
  const auto reserved =
      std::ranges::lower_bound(rules_.reserved, table.id, {}, &GeneratedKey::table);
  if (reserved == rules_.reserved.end() || reserved->table != table.id ||
      reserved->rowid < request.natural ||
      reserved->rowid == std::numeric_limits<std::int64_t>::max())
    return request.natural;
  // The next rowid can be taken in a table that has the largest one, where SQLite picks at random.
  const std::int64_t next = reserved->rowid + 1;
  return lockstep_sqlite3_rowid_is_free(&request, next) != 0 ? next : request.natural;
}

}  // namespace lockstep::sql
