#include "client/stream/prepared_text.h"

#include <new>
#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "base/text/sql_tokens.h"

namespace lockstep::client {
namespace {

constexpr unsigned kSqliteErrorCode = 1;
constexpr unsigned kSqliteAuthCode = 23;

bool can_remember(const Statement& statement, const StatementResult& description) {
  if (description.is_explain) return false;
  if (!statement.pragma.empty()) return is_pragma_without_effect(statement);
  return statement.kind == Statement::Kind::read || statement.changes_rows;
}

// A product counts too, but the argument of count(*) does not.
bool may_expand_star(std::string_view sql) {
  std::string_view previous;
  for (auto token = next_token(sql); !token.empty(); previous = token, token = next_token(sql))
    if (token == "*" && previous != "(") return true;
  return false;
}

}  // namespace

PreparedText::PreparedText(StatementCache& cache, const Statement& statement,
                           const StatementResult& description)
    : cache_(cache) {
  if (!can_remember(statement, description)) return;
  text_ = statement.sql;
  is_pragma_ = !statement.pragma.empty();
  description_.scope = description.scope;
  description_.is_remembered = description.is_remembered;
  if (description.is_remembered) return;
  description_.columns = description.columns;
  description_.parameters = description.parameters;
  description_.is_read_only = description.is_read_only;
  if (LOCKSTEP_BUG(description_remembered_before_step))
    cache_.add(StatementCache::Part::description, text_, description_);
}

// Sequel converts values by the types that it reads before the step. Active Record reads the names
// then, and would put values under the wrong ones after a DROP COLUMN. Without a star, a statement
// has the same names or does not compile. The columns of a PRAGMA do not depend on the schema.
bool PreparedText::note_column_use(ColumnUse use) noexcept {
  const bool needs_types = use == ColumnUse::types && !LOCKSTEP_BUG(declared_types_remembered);
  if (has_succeeded_ || text_.empty() || is_pragma_ ||
      !(needs_types || (may_expand_star(text_) && !LOCKSTEP_BUG(star_description_remembered))))
    return false;
  try {
    cache_.exclude(text_);
  } catch (const std::bad_alloc&) {
    text_.clear();  // The cache has no entry for the text, and must not get this description.
  }
  return description_.is_remembered && !LOCKSTEP_BUG(first_column_use_remembered);
}

// The statement may have committed, so a lack of memory must not make it fail.
bool PreparedText::note_success(const StatementResult& result) noexcept try {
  was_stepped_ = true;
  if (std::exchange(has_succeeded_, true) || text_.empty()) return false;
  StatementResult description = std::move(description_);
  if (description.is_remembered)
    return !result.columns.empty() && result.scope != description.scope &&
           !LOCKSTEP_BUG(remembered_origins_kept);
  if (!LOCKSTEP_BUG(description_never_remembered))
    cache_.add(StatementCache::Part::description, text_, description);
  return false;
} catch (const std::bad_alloc&) {
  return false;
}

// The code does not tell an error of compilation from others, such as that of json('{').
void PreparedText::note_failure(int code) noexcept {
  was_stepped_ = true;
  const unsigned primary = static_cast<unsigned>(code) & 0xffU;
  if (!text_.empty() && (primary == kSqliteErrorCode || primary == kSqliteAuthCode) &&
      !LOCKSTEP_BUG(uncompiled_description_kept))
    cache_.drop(text_);
}

void PreparedText::note_finalization() noexcept {
  if (!text_.empty() && !was_stepped_ && !LOCKSTEP_BUG(unstepped_description_kept))
    cache_.drop(text_);
}

}  // namespace lockstep::client
