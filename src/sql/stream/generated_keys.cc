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
  const std::int64_t rowid = chooser.choose(*request);
  const GeneratedKey key{.table = request->table, .rowid = rowid};
  if (chooser.rules_.chosen != nullptr) chooser.rules_.chosen->push_back(key);
  if (chooser.rules_.overtaken != nullptr)
    chooser.rules_.overtaken->add(key, rowid < request->natural);
  return rowid;
}

std::int64_t KeyChooser::choose(lockstep_sqlite3_new_rowid& request) {
  if (!rules_.supplied.empty()) {
    const GeneratedKey key = rules_.supplied.front();
    rules_.supplied = rules_.supplied.subspan(1);
    if (key.table == request.table && (LOCKSTEP_BUG(reserved_key_unchecked) ||
                                       lockstep_sqlite3_rowid_is_free(&request, key.rowid) != 0))
      return key.rowid;
    if (key.table == request.table) LOCKSTEP_DEFENCE(reserved_rowid_taken);
  }
  const auto reserved =
      std::ranges::lower_bound(rules_.reserved, request.table, {}, &GeneratedKey::table);
  if (reserved == rules_.reserved.end() || reserved->table != request.table ||
      reserved->rowid < request.natural ||
      reserved->rowid == std::numeric_limits<std::int64_t>::max())
    return request.natural;
  // The next rowid can be taken in a table that has the largest one, where SQLite picks at random.
  const std::int64_t next = reserved->rowid + 1;
  return lockstep_sqlite3_rowid_is_free(&request, next) != 0 ? next : request.natural;
}

}  // namespace lockstep::sql
