// What becomes of each PRAGMA in a client's request. A setting either lasts for its request or is
// accepted without effect, so that no client can change a connection for the next one, change how
// the database is stored, or lift the disk quota. docs/guide/sql.md has the same table.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sql {

enum class PragmaRule : std::uint8_t {
  run,                // It only reads.
  write,              // It changes the content of a database, and nothing else.
  optimize,           // It may run ANALYZE.
  for_request,        // A setting that lasts until the end of the request.
  for_write_request,  // The same, but ignored in a read.
  ignore,
  refuse,  // It would reach outside the database.
};

// `name` is in lower case. An unknown name is ignored, even if a later SQLite gives it a meaning.
[[nodiscard]] PragmaRule rule_of_pragma(std::string_view name, bool has_value);

// SQL that restores every `for_request` setting but case_sensitive_like. Run it in no transaction.
[[nodiscard]] std::string pragmas_to_restore(bool foreign_keys);

}  // namespace lockstep::sql
