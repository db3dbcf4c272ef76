#include "sql/idempotency/deletion.h"

#include "base/text/sql_tokens.h"

namespace lockstep::sql {

// These three keywords are reserved, so a name that is spelled like one is in quotes.
void Deletion::add(std::string_view sql) {
  while (!inserts_) {
    const std::string_view token = next_token(sql);
    if (token.empty()) return;
    deletes_ = deletes_ || is_one_of(token, {"delete", "drop"});
    inserts_ = is_one_of(token, {"into"});
  }
}

}  // namespace lockstep::sql
