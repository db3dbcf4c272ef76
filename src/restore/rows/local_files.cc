#include "restore/rows/local_files.h"

#include <sqlite3.h>

#include <bit>
#include <cerrno>
#include <utility>

#include "base/instruments.h"
#include "sql/exec/connection.h"
#include "sql/extensions.h"
#include "sql/util/literals.h"

namespace lockstep::restore {
namespace {

constexpr Tunable<int> kStepsPerReport{"undo_steps_per_report", 100'000};

bool are_identical(sqlite3_value* a, sqlite3_value* b) {
  const int type = sqlite3_value_type(a);
  if (type != sqlite3_value_type(b)) return false;
  if (type == SQLITE_INTEGER) return sqlite3_value_int64(a) == sqlite3_value_int64(b);
  if (type == SQLITE_FLOAT)
    return std::bit_cast<std::uint64_t>(sqlite3_value_double(a)) ==
           std::bit_cast<std::uint64_t>(sqlite3_value_double(b));
  const auto bytes = [](sqlite3_value* value) {
    const auto* const begin = static_cast<const char*>(sqlite3_value_blob(value));
    return std::string_view(begin, static_cast<std::size_t>(sqlite3_value_bytes(value)));
  };
  return bytes(a) == bytes(b);
}

void same_in_sql(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  sqlite3_result_int(context, are_identical(values[0], values[1]) ? 1 : 0);
}

}  // namespace

std::string text_literal(std::string_view text) {
  std::string literal;
  sql::append_literal(literal, text);
  return literal;
}

Result<std::unique_ptr<LocalFiles>> LocalFiles::open(const std::string& path, Progress progress) {
  sql::initialise_sqlite();
  std::unique_ptr<LocalFiles> files(new LocalFiles(std::move(progress)));
  sqlite3*& db = files->db_;
  if (sqlite3_open_v2(path.c_str(), &db, SQLITE_OPEN_READWRITE, nullptr) != SQLITE_OK ||
      !sql::Connection::equip(db, files->functions_, files->never_armed_) ||
      sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr) != SQLITE_OK ||
      sqlite3_create_function(db, "lockstep_same", 2, SQLITE_UTF8 | SQLITE_DIRECTONLY, nullptr,
                              same_in_sql, nullptr, nullptr) != SQLITE_OK)
    return files->failure();
  TRY(sql::add_extensions(db, nullptr));
  for (const char* setting : {"writable_schema=RESET", "foreign_keys=0", "temp_store=FILE",
                              "synchronous=0", "journal_mode=TRUNCATE"})
    TRY(files->run(std::string("PRAGMA ") + setting));
  const auto report = [](void* self) {
    const auto& reporting = *static_cast<LocalFiles*>(self);
    if (reporting.progress_) reporting.progress_(reporting.step_);
    return 0;
  };
  sqlite3_progress_handler(db, kStepsPerReport(), report, files.get());
  return files;
}

LocalFiles::~LocalFiles() {
  if (db_ != nullptr) sql::close_connection(db_);
}

std::unexpected<Error> LocalFiles::failure() const {
  const int code = sqlite3_errcode(db_);
  const bool is_local = code == SQLITE_IOERR || code == SQLITE_FULL || code == SQLITE_CANTOPEN;
  // SQLite reports a full disk as an I/O error if it was extending a file or its WAL index.
  const int cause = is_local ? sqlite3_system_errno(db_) : 0;
  const bool is_full = code == SQLITE_FULL || cause == ENOSPC || cause == EDQUOT;
  return fail(is_local ? Errc::io : Errc::refused,
              step_ + " failed: " + (is_full ? "no space left on device" : sqlite3_errmsg(db_)));
}

Result<std::uint64_t> LocalFiles::raise_counters(const sql::AutoincrementCounters& counters) {
  begin_step("raising the AUTOINCREMENT counters");
  auto raised = sql::raise_autoincrement(db_, counters);
  if (raised) return raised;
  return fail(Errc::io, step_ + " failed: " + raised.error().text);
}

Status LocalFiles::attach(const std::string& path, const std::string& schema) {
  TRY(run("ATTACH " + text_literal(path) + " AS " + schema));
  return {};
}

Status LocalFiles::each_row(const std::string& sql,
                            const std::function<Status(sqlite3_stmt*)>& use) {
  sqlite3_stmt* statement = nullptr;
  if (sqlite3_prepare_v2(db_, sql.c_str(), -1, &statement, nullptr) != SQLITE_OK) return failure();
  const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owned(statement, sqlite3_finalize);
  int code = SQLITE_ROW;
  while ((code = sqlite3_step(statement)) == SQLITE_ROW) TRY(use(statement));
  return code == SQLITE_DONE ? Status() : failure();
}

Result<std::uint64_t> LocalFiles::run(const std::string& sql) {
  TRY(count(sql));
  return static_cast<std::uint64_t>(sqlite3_changes64(db_));
}

Result<std::uint64_t> LocalFiles::count(const std::string& sql) {
  std::uint64_t value = 0;
  TRY(each_row(sql, [&value](sqlite3_stmt* row) {
    value = static_cast<std::uint64_t>(sqlite3_column_int64(row, 0));
    return Status();
  }));
  return value;
}

}  // namespace lockstep::restore
