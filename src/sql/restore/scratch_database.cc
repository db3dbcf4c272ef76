#include "sql/restore/scratch_database.h"

#include <sqlite3.h>
#include <sqlite3_work.h>

#include <memory>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sql/backup/dump.h"
#include "sql/backup/module_table.h"
#include "sql/exec/connection.h"
#include "sql/limits/meter.h"
#include "sql/restore/foreign_schema.h"
#include "sql/restore/refusal_text.h"
#include "sql/sandbox/authorizer.h"
#include "sql/sandbox/functions.h"
#include "sql/sandbox/schema_nesting.h"
#include "sql/sandbox/step_budget.h"
#include "sql/util/nesting.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/script.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// A script may take as many steps as a request, and this many more for each of its bytes.
constexpr std::uint64_t kStepsPerScriptByte = 32;

// A VFS that opens no file and whose clock stands still.
class ClockOnlyVfs {
 public:
  explicit ClockOnlyVfs(WallTime now) : now_(now) {
    initialise_sqlite();
    sqlite3_mutex* const registry = sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_VFS1);
    sqlite3_mutex_enter(registry);
    for (std::uint64_t i = 0; name_.empty() || sqlite3_vfs_find(name_.c_str()) != nullptr; ++i)
      name_ = "lockstep-scratch-" + std::to_string(i);
    base_ = *sqlite3_vfs_find(nullptr);
    base_.zName = name_.c_str();
    base_.pAppData = this;
    base_.xOpen = [](sqlite3_vfs*, const char*, sqlite3_file* file, int, int*) {
      file->pMethods = nullptr;
      return SQLITE_CANTOPEN;
    };
    base_.xCurrentTimeInt64 = [](sqlite3_vfs* base, sqlite3_int64* julian_ms) {
      constexpr std::int64_t kUnixEpochJulianMs = 210'866'760'000'000;
      *julian_ms = static_cast<ClockOnlyVfs*>(base->pAppData)->now_.unix_ms + kUnixEpochJulianMs;
      return SQLITE_OK;
    };
    CHECK(sqlite3_vfs_register(&base_, 0) == SQLITE_OK);
    sqlite3_mutex_leave(registry);
  }
  ~ClockOnlyVfs() { sqlite3_vfs_unregister(&base_); }
  ClockOnlyVfs(const ClockOnlyVfs&) = delete;
  ClockOnlyVfs& operator=(const ClockOnlyVfs&) = delete;

  [[nodiscard]] const char* name() const { return name_.c_str(); }

 private:
  const WallTime now_;
  std::string name_;
  sqlite3_vfs base_{};
};

std::unexpected<Error> out_of_memory() {
  return fail(Errc::busy, "server busy: not enough memory to load the SQL text; try again later");
}

class ScratchDatabase {
 public:
  explicit ScratchDatabase(const ScriptContext& context)
      : vfs_(context.now), chance_{.rng = Rng(context.seed)} {}

  Status build(std::string_view script) {
    if (const auto deep = find_too_deep(script, kAdmittedNesting)) {
      const std::size_t line = line_at(script, script.find_first_not_of(" \t\r\n", deep->offset));
      return fail(Errc::invalid, "the statement on line " + std::to_string(line) +
                                     " is nested too deeply: " + deep->reason);
    }
    TRY(open(script.size()));
    bool edited_schema = false;
    Script statements(script);
    while (const auto statement = statements.next()) {
      edited_schema = edited_schema || statement->edits_schema();
      if (const std::string error = run(*statement); !error.empty())
        return fail(Errc::invalid, error + " (" + place_of(script, *statement) + ')');
    }
    if (sqlite3_get_autocommit(db()) == 0)
      return fail(Errc::invalid, "the SQL text leaves a transaction open; nothing was loaded");
    if (std::string why = schema_objection(db()); !why.empty())
      return fail(Errc::invalid, "cannot load the SQL text: " + explain_refusal(std::move(why)));
    return edited_schema ? rebuild_external_indexes() : Status();
  }

  Result<std::string> file() {
    sqlite3_int64 size = 0;
    const std::unique_ptr<unsigned char, void (*)(void*)> bytes(
        sqlite3_serialize(db(), "main", &size, 0), sqlite3_free);
    if (bytes == nullptr) return out_of_memory();
    return std::string(reinterpret_cast<const char*>(bytes.get()), static_cast<std::size_t>(size));
  }

  Result<std::string> dump() {
    // A dump only leaves a comment for such a table, and here no user would read it.
    for (const auto& [name, table] : virtual_tables()) {
      const std::string error = table.keeps_no_text()
                                    ? "it is a contentless full-text index"
                                    : try_statement("SELECT * FROM " + name + " LIMIT 1");
      if (error.empty()) continue;
      std::string text = "virtual table " + name;
      text += " cannot be added to an existing database: " + error;
      text += ". Use /db/load?replace, which replaces the database";
      return fail(Errc::invalid, std::move(text));
    }
    std::string text;
    const DumpSource source{.db = db(), .budget = budget_, .error_of = [this](int) {
                              return std::string(sqlite3_errmsg(db()));
                            }};
    const BackupEnd end = write_dump(source, {}, [&text](const std::string& piece) {
      text += piece;
      return text.size() <= kScratchBytesMax;
    });
    if (end.code == SQLITE_OK) return text;
    return fail(Errc::invalid, end.error.empty() ? too_large() : end.error);
  }

 private:
  [[nodiscard]] sqlite3* db() const { return db_.get(); }

  static std::string too_large() {
    return "a database built from SQL text is limited to " +
           std::to_string(kScratchBytesMax >> 20) + " MiB; load a SQLite file instead";
  }

  Status open(std::uint64_t script_bytes) {
    sqlite3* opened = nullptr;
    const int code = sqlite3_open_v2(":memory:", &opened,
                                     SQLITE_OPEN_READWRITE | SQLITE_OPEN_MEMORY, vfs_.name());
    db_.reset(opened);
    if (code != SQLITE_OK || !Connection::equip(db(), chance_, budget_)) return out_of_memory();
    authorizer_ = std::make_unique<Authorizer>(db());
    CHECK(sqlite3_db_config(db(), SQLITE_DBCONFIG_DEFENSIVE, 0, nullptr) == SQLITE_OK);
    // Setting user_version writes page 1, which a script without tables would not.
    const std::string settings =
        "PRAGMA temp_store=2; PRAGMA user_version=0; PRAGMA max_page_count=" +
        std::to_string(kScratchBytesMax / kPageBytes);
    if (sqlite3_exec(db(), settings.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK)
      return out_of_memory();
    const RequestLimits limits;
    budget_.start(limits.steps_max + kStepsPerScriptByte * script_bytes, StepBudget::kUntimed);
    sqlite3_progress_handler(db(), StepBudget::kUntimed, &StepBudget::on_step, &budget_);
    meter_.leave_out(lockstep_sqlite3_main_cache(db()));
    meter_.start(limits.memory_bytes_max);
    return {};
  }

  // Runs one statement with a request's permissions. Returns its error, or "".
  std::string try_statement(std::string_view sql) {
    const TrustScope trust(*authorizer_, Trust::alone);
    authorizer_->begin_statement(first_word(sql));
    const MeterScope metered(meter_);
    const ArmedScope armed(meter_, true);
    budget_.arm(true);
    sqlite3_stmt* statement = nullptr;
    int code =
        sqlite3_prepare_v2(db(), sql.data(), static_cast<int>(sql.size()), &statement, nullptr);
    const RunningScope running(*authorizer_, statement);
    while (statement != nullptr && (code == SQLITE_OK || code == SQLITE_ROW))
      code = sqlite3_step(statement);
    std::string error;
    if (code != SQLITE_OK && code != SQLITE_DONE)
      error = authorizer_->refusal().empty() ? sqlite3_errmsg(db()) : authorizer_->refusal();
    sqlite3_finalize(statement);
    budget_.arm(false);
    if (meter_.ran_out_of_stack()) return kNestedTooDeeply;
    if (budget_.spent()) return "the SQL text exceeds the work limit; load a SQLite file instead";
    return code == SQLITE_FULL ? too_large() : error;
  }

  std::string run(const ScriptStatement& statement) {
    // The database is new, so VACUUM could only renumber its rows.
    if (statement.has(0, "vacuum")) return "";
    if (!statement.edits_schema()) return try_statement(statement.text);
    CHECK(sqlite3_db_config(db(), SQLITE_DBCONFIG_WRITABLE_SCHEMA, 1, nullptr) == SQLITE_OK);
    const std::string error = try_statement(statement.text);
    // This also turns writable_schema off, and makes SQLite read the schema again.
    const std::string too_deep = too_deep_schema(db());
    return too_deep.empty() ? error : too_deep;
  }

  // The names are quoted.
  std::vector<std::pair<std::string, ModuleTable>> virtual_tables() {
    std::vector<std::pair<std::string, ModuleTable>> tables;
    sqlite3_stmt* rows = nullptr;
    sqlite3_prepare_v2(db(),
                       "SELECT name, sql FROM sqlite_schema WHERE type='table' AND rootpage=0", -1,
                       &rows, nullptr);
    while (rows != nullptr && sqlite3_step(rows) == SQLITE_ROW)
      tables.emplace_back(name_in_quotes(text_at(rows, 0)), ModuleTable(text_at(rows, 1)));
    sqlite3_finalize(rows);
    return tables;
  }

  // The sqlite3 shell dumps an external-content index as it is, but renumbers the rows of a content
  // table without an INTEGER PRIMARY KEY. A search would then return the wrong rows.
  Status rebuild_external_indexes() {
    for (const auto& [name, table] : virtual_tables()) {
      if (!table.is_index_only() || table.keeps_no_text()) continue;
      // An index whose content cannot be read cannot return wrong rows either.
      if (!try_statement("SELECT * FROM " + name + " LIMIT 1").empty()) continue;
      std::string rebuild = "INSERT INTO " + name;
      rebuild += '(' + name + ") VALUES('rebuild')";
      if (std::string error = try_statement(rebuild); !error.empty())
        return fail(Errc::invalid, error.insert(0, "cannot rebuild the index " + name + ": "));
    }
    return {};
  }

  ClockOnlyVfs vfs_;
  Chance chance_;
  StepBudget budget_;
  Meter meter_;
  std::unique_ptr<Authorizer> authorizer_;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> db_{nullptr, sqlite3_close};
};

}  // namespace

Result<std::string> file_from_script(std::string_view script, const ScriptContext& context) {
  ScratchDatabase database(context);
  TRY(database.build(script));
  return database.file();
}

Result<std::string> dump_from_script(std::string_view script, const ScriptContext& context) {
  ScratchDatabase database(context);
  TRY(database.build(script));
  return database.dump();
}

}  // namespace lockstep::sql
