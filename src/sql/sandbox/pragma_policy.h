// What becomes of each PRAGMA in a client's request. A setting either lasts for its request or is
// accepted without effect, so that no client can change a connection for the next one, change how
// the database is stored, or lift the disk quota. docs/guide/sql.md has the same table.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

namespace lockstep::sql {

enum class PragmaRule : std::uint8_t {
  run,                // It only reads.
  write,              // It changes the content of a database, and nothing else.
  optimize,           // It may run ANALYZE.
  for_request,        // A setting that lasts until the end of the request.
  for_write_request,  // The same, but ignored in a read.
  for_stream,         // A setting that SQLite has no PRAGMA for. Only a stream can use it.
  ignore,
  refuse,  // It would reach outside the database.
};

// The `for_stream` settings: SQLITE_DBCONFIG_DQS_DDL and SQLITE_DBCONFIG_DQS_DML, which say whether
// a double-quoted word that names no column is a string. They need wire::kQuotingVersion.
inline constexpr char kQuotingInDdl[] = "lockstep_dqs_ddl";
inline constexpr char kQuotingInDml[] = "lockstep_dqs_dml";
[[nodiscard]] inline bool is_quoting_setting(std::string_view name) {
  return name == kQuotingInDdl || name == kQuotingInDml;
}

// Setting one of these is ignored. SQLite responds to that with the value in effect, and so does a
// stream.
inline constexpr auto kPragmasThatReport = std::to_array<std::string_view>(
    {"busy_timeout", "hard_heap_limit", "journal_mode", "journal_size_limit", "locking_mode",
     "max_page_count", "mmap_size", "secure_delete", "soft_heap_limit", "threads",
     "wal_autocheckpoint"});

// `name` is in lower case. An unknown name is ignored, even if a later SQLite gives it a meaning.
[[nodiscard]] PragmaRule rule_of_pragma(std::string_view name, bool has_value);

// The names of the `for_request` settings, except foreign_keys.
[[nodiscard]] std::vector<std::string_view> request_flags();
// Whether the setting is on in a new connection. Any other is 0 there.
[[nodiscard]] bool is_on_by_default(std::string_view name);

// Whether the first statement of `sql` is PRAGMA case_sensitive_like, or its EXPLAIN. SQLite can
// carry that out only while no other statement is active.
[[nodiscard]] bool is_like_pragma(std::string_view sql);
// Whether the first statement of `sql` gives a value to one of the settings for quoting.
[[nodiscard]] bool sets_quoting(std::string_view sql);

}  // namespace lockstep::sql
