#include "sql/stream/batched_statement.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "sql/util/sql_text.h"

namespace lockstep::sql {

bool can_be_batched(std::string_view sql, const StreamState& state) {
  return !state.has_connection && is_row_word(first_word(sql)) && can_keep_pragmas(state);
}

// Setting a PRAGMA makes SQLite prepare every statement again. These can stay set after a job: they
// do not affect the node's own statements or the loading of the schema, and they can be undone.
bool can_keep_pragmas(const StreamState& state) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"automatic_index", "full_column_names", "ignore_check_constraints", "legacy_alter_table",
       "recursive_triggers", "short_column_names"});
  return std::ranges::all_of(std::views::keys(state.pragmas), [](const std::string& pragma) {
    return std::ranges::find(kNames, pragma) != kNames.end();
  });
}

}  // namespace lockstep::sql
