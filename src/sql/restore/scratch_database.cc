#include "sql/restore/scratch_database.h"

#include <sqlite3.h>

#include <utility>
#include <vector>

#include "base/check.h"
#include "sql/backup/dump.h"
#include "sql/backup/module_table.h"
#include "sql/restore/foreign_schema.h"
#include "sql/sandbox/schema_nesting.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// Lets a file outlive the Candidate that has it open.
class BorrowedFile final : public env::File {
 public:
  explicit BorrowedFile(env::File& file) : file_(file) {}
  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    return file_.read(offset, into);
  }
  Status write(std::uint64_t offset, std::string_view bytes) override {
    return file_.write(offset, bytes);
  }
  Status sync() override { return file_.sync(); }
  Status truncate(std::uint64_t size) override { return file_.truncate(size); }
  Result<std::uint64_t> size() override { return file_.size(); }
  void discard(std::uint64_t offset, std::uint64_t bytes) override { file_.discard(offset, bytes); }

 private:
  env::File& file_;
};

class ScratchDatabase {
 public:
  explicit ScratchDatabase(const LoadContext& context) : context_(context) {}

  Status build(DumpReader& script) {
    TRY(open());
    Status done = run_all(script);
    TRY(context_.check_resources());
    if (!done && done.error().text.starts_with(sqlite3_errstr(SQLITE_FULL)))
      return fail(Errc::over_quota, std::move(done).error().text);
    return done;
  }

  std::unique_ptr<env::File> take_file() {
    database_.reset();
    return std::move(file_);
  }

  Result<std::unique_ptr<env::File>> dump() {
    // A dump only leaves a comment for such a table, and here no user would read it.
    for (const auto& [name, table] : virtual_tables()) {
      const std::string error = table.keeps_no_text() ? "it is a contentless full-text index"
                                : table.is_of_extension()
                                    ? "its module comes from an extension"
                                    : try_statement("SELECT * FROM " + name + " LIMIT 1");
      if (error.empty()) continue;
      std::string text = "virtual table " + name;
      text += " cannot be added to an existing database: " + error;
      text += ". Use /db/load?replace, which replaces the database";
      return fail(Errc::invalid, std::move(text));
    }
    auto text = new_scratch_file(context_.connection.files());
    std::uint64_t bytes = 0;
    Status written;
    const DumpSource source{.db = db(), .budget = database_->budget(), .error_of = [this](int) {
                              return std::string(sqlite3_errmsg(db()));
                            }};
    const BackupEnd end = write_dump(source, {}, [&](const std::string& piece) {
      written = text->write(std::exchange(bytes, bytes + piece.size()), piece);
      return written.has_value();
    });
    TRY(written);
    TRY(context_.check_resources());
    if (end.code == SQLITE_OK) return text;
    return fail(Errc::invalid, end.error.empty() ? sqlite3_errstr(end.code) : end.error);
  }

 private:
  [[nodiscard]] sqlite3* db() const { return database_->handle(); }

  Status open() {
    TRY_ASSIGN(file_, scratch_file_with(context_, empty_native_file()));
    TRY_ASSIGN(database_, Candidate::open(context_, std::make_unique<BorrowedFile>(*file_),
                                          {.bytes = kPageBytes, .page_bytes = kPageBytes}));
    CHECK(sqlite3_db_config(db(), SQLITE_DBCONFIG_DEFENSIVE, 0, nullptr) == SQLITE_OK);
    // The script may roll back, so it needs a journal.
    std::string settings = "PRAGMA locking_mode=EXCLUSIVE; PRAGMA journal_mode=TRUNCATE;";
    if (context_.room.pages_max != 0)
      settings += "PRAGMA max_page_count=" + std::to_string(context_.room.pages_max);
    if (sqlite3_exec(db(), settings.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK) return {};
    TRY(context_.check_resources());
    return fail(Errc::invalid, sqlite3_errmsg(db()));
  }

  Status run_all(DumpReader& script) {
    bool copied_indexes = script.fills_shadow_tables();
    for (;;) {
      TRY_ASSIGN(const auto statement, script.next());
      if (!statement) break;
      copied_indexes = copied_indexes || statement->edits_schema();
      if (const std::string error = run(*statement); !error.empty())
        return fail(Errc::invalid, error + " (" + script.place() + ')');
    }
    if (sqlite3_get_autocommit(db()) == 0)
      return fail(Errc::invalid, "the SQL text leaves a transaction open; nothing was loaded");
    if (const std::string why = schema_objection(db()); !why.empty())
      return fail(Errc::invalid, "cannot load the SQL text: " + why);
    return copied_indexes ? rebuild_external_indexes() : Status();
  }

  // Runs one statement with a request's permissions. Returns its error, or "".
  std::string try_statement(std::string_view sql) {
    return database_->try_out([sql](sqlite3* handle, Authorizer& authorizer) {
      authorizer.begin_statement(first_word(sql));
      sqlite3_stmt* statement = nullptr;
      int code =
          sqlite3_prepare_v2(handle, sql.data(), static_cast<int>(sql.size()), &statement, nullptr);
      const RunningScope running(authorizer, statement);
      while (statement != nullptr && (code == SQLITE_OK || code == SQLITE_ROW))
        code = sqlite3_step(statement);
      std::string error;
      if (code != SQLITE_OK && code != SQLITE_DONE)
        error = authorizer.refusal().empty() ? sqlite3_errmsg(handle) : authorizer.refusal();
      sqlite3_finalize(statement);
      return error;
    });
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

  const LoadContext& context_;
  std::unique_ptr<env::File> file_;
  std::unique_ptr<Candidate> database_;
};

}  // namespace

Result<std::unique_ptr<env::File>> file_from_script(const LoadContext& context,
                                                    DumpReader& script) {
  ScratchDatabase database(context);
  TRY(database.build(script));
  return database.take_file();
}

Result<std::unique_ptr<env::File>> dump_from_script(const LoadContext& context,
                                                    DumpReader& script) {
  ScratchDatabase database(context);
  TRY(database.build(script));
  return database.dump();
}

}  // namespace lockstep::sql
