#include "sql/exec/table_versions.h"

#include <sqlite3_shim.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "sql/exec/statement.h"
#include "sql/extensions.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {

void TableVersions::settle(LogIndex last) {
  if (all_ == kUnsettled) {
    all_ = last;
    by_root_.clear();
  } else {
    for (const std::uint32_t root : unsettled_) by_root_.at(root) = last;
  }
  unsettled_.clear();
}

void TableVersions::add_writes_of(const Statement& statement) {
  if (statement.is_read_only() || statement.is_explain()) return;
  const auto add = [](void* self, unsigned root) {
    auto& versions = *static_cast<TableVersions*>(self);
    if (std::exchange(versions.by_root_[root], kUnsettled) != kUnsettled)
      versions.unsettled_.push_back(root);
  };
  const int with_triggers = LOCKSTEP_BUG(trigger_writes_unnoticed) ? 0 : 1;
  const bool is_known =
      is_row_word(statement.word())
          ? lockstep_sqlite3_written_trees(statement.get(), with_triggers, add, this) != 0
          : statement.word() == "begin";  // SQLite counts BEGIN IMMEDIATE as a write.
  if (!is_known) change_all();
}

bool TableVersions::is_unchanged_since(const Statement& statement, LogIndex index) const {
  // The functions and modules of an extension may read and write any table.
  if (all_ > index || !registered_extensions().names.empty() || !is_row_word(statement.word()) ||
      !statement.is_read_only())
    return false;
  struct Search {
    const TableVersions& versions;
    LogIndex newest;
  } search{*this, {}};
  const auto add = [](void* context, unsigned root) {
    auto& [versions, newest] = *static_cast<Search*>(context);
    const auto found = versions.by_root_.find(root);
    if (found != versions.by_root_.end()) newest = std::max(newest, found->second);
  };
  return lockstep_sqlite3_read_trees(statement.get(), add, &search) != 0 &&
         (search.newest <= index || LOCKSTEP_BUG(changed_table_not_reread));
}

}  // namespace lockstep::sql
