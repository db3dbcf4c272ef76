#include "sql/changes/capture_check.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <memory>
#include <string>
#include <string_view>

#include "sql/exec/connection.h"

namespace lockstep::sql {
namespace {

// In both tables, column 0 is virtual and columns 1 to 3 are stored.
constexpr char kProbeScript[] =
    "CREATE TABLE a(v AS (n * 2), id INTEGER PRIMARY KEY, n); INSERT INTO a VALUES(1, 2);"
    "CREATE TABLE b(v AS (n * 2), n, id PRIMARY KEY) WITHOUT ROWID; INSERT INTO b VALUES(3, 4);"
    "ALTER TABLE a ADD d DEFAULT 5; ALTER TABLE b ADD d DEFAULT 6;";
constexpr char kProbeWrites[] =
    "UPDATE a SET n = 7; UPDATE b SET n = 8; INSERT INTO a VALUES(2, 3, 4);"
    "INSERT INTO b VALUES(5, 6, 7);";
constexpr std::string_view kProbeValues = "125 175 346 846 234 567 ";

void note_probe_row(void* seen, sqlite3* db, int op, const char* /*database*/,
                    const char* /*table*/, sqlite3_int64 /*old_id*/, sqlite3_int64 /*new_id*/) {
  std::string& values = *static_cast<std::string*>(seen);
  const auto note = [&values, db](auto value_of) {
    for (int column = 1; column <= 3; ++column) {
      sqlite3_value* value = nullptr;
      const bool is_read = value_of(db, column, &value) == SQLITE_OK && value != nullptr;
      values += is_read ? std::to_string(sqlite3_value_int(value)) : "?";
    }
    values += ' ';
  };
  if (op == SQLITE_UPDATE) note(&sqlite3_preupdate_old);
  note(&sqlite3_preupdate_new);
}

}  // namespace

Status check_capture(const CaptureOptions& options) {
  if (options.row_ids_only) return {};
  initialise_sqlite();
  std::string seen;
  sqlite3* db = nullptr;
  int code = sqlite3_open(":memory:", &db);
  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> closer(db, &sqlite3_close);
  if (code == SQLITE_OK) code = sqlite3_exec(db, kProbeScript, nullptr, nullptr, nullptr);
  if (code == SQLITE_OK) {
    sqlite3_preupdate_hook(db, &note_probe_row, &seen);
    code = sqlite3_exec(db, kProbeWrites, nullptr, nullptr, nullptr);
  }
  if (code != SQLITE_OK)
    return fail(Errc::io,
                fmt::format("cannot test SQLite's pre-update hook: {}", sqlite3_errmsg(db)));
  if (seen == kProbeValues) return {};
  return fail(Errc::invalid,
              fmt::format("SQLite {} reports wrong values for changed rows with added or generated "
                          "columns, so the events would be wrong. Use a build with a newer SQLite "
                          "(cmake -DLOCKSTEP_SQLITE=debian), or set \"row_ids_only\": true",
                          sqlite3_libversion()));
}

}  // namespace lockstep::sql
