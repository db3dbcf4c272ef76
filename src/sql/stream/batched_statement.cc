#include "sql/stream/batched_statement.h"

#include "sql/exec/connection_settings.h"
#include "sql/stream/pragma_results.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {

bool can_be_batched(std::string_view sql, const StreamState& state) {
  return !state.has_connection && is_row_word(first_word(sql)) && can_keep_pragmas(state);
}

// Setting a PRAGMA drops every cached statement, so most stay set after a job. The node's own
// statements must therefore not depend on an unspecified order of rows, and must accept the row of
// count_changes. trusted_schema and case_sensitive_like affect the loading of the schema, so the
// session undoes them whenever SQLite may have dropped it.
bool can_keep_pragmas(const StreamState& state) {
  return state.pragmas.empty() ||
         (!is_query_only(state) && !defers_foreign_keys(state) &&
          (!state.pragmas.contains(kCaseSensitiveLike) || can_restore_like()));
}

}  // namespace lockstep::sql
