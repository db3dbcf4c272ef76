#include "sql/restore/copy_rows.h"

#include <sqlite3.h>

#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "base/bugs.h"
#include "sql/exec/own_tables.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// After the first failure every further step does nothing.
class RowCopier {
 public:
  RowCopier(sqlite3* from, sqlite3* to) : from_(from), to_(to) {}

  std::string run() {
    // The shadow tables of virtual tables, and SQLite's own, are copied like any other table.
    const ReservedNames names(to_);
    exec("PRAGMA ignore_check_constraints=1; PRAGMA foreign_keys=0; PRAGMA secure_delete=1; BEGIN");
    std::vector<std::string> tables;
    each_row(from_,
             "SELECT name, sql FROM sqlite_schema WHERE type='table' AND rootpage>0 AND "
             "name<>'sqlite_sequence' ORDER BY rowid",
             [&](sqlite3_stmt* row) {
               tables.push_back(text_at(row, 0));
               create(text_at(row, 1));
             });
    for (const std::string& table : tables) copy_table(table);
    // SQLite creates this table with the first AUTOINCREMENT column, and the inserts changed it.
    if (has_table(to_, "sqlite_sequence")) {
      exec("DELETE FROM sqlite_sequence");
      copy_table("sqlite_sequence");
    }
    each_row(from_, "SELECT sql FROM sqlite_schema WHERE type='index' AND sql NOT NULL",
             [this](sqlite3_stmt* row) { create(text_at(row, 0)); });
    // Views, triggers and virtual tables have no pages. They come last so that no trigger fires.
    transfer("SELECT * FROM sqlite_schema WHERE rootpage=0 ORDER BY rowid",
             "INSERT INTO sqlite_schema VALUES(?,?,?,?,?)");
    for (const std::string pragma : {"PRAGMA user_version", "PRAGMA application_id"})
      each_row(from_, pragma, [&](sqlite3_stmt* row) { exec(pragma + '=' + text_at(row, 0)); });
    exec("COMMIT; PRAGMA writable_schema=RESET");
    return error_;
  }

 private:
  using Handle = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

  void note_failure(sqlite3* db) {
    if (error_.empty()) error_ = sqlite3_errmsg(db);
  }

  // Prepares the first statement of the text only. Null after a failure.
  Handle prepare(sqlite3* db, const std::string& sql) {
    sqlite3_stmt* statement = nullptr;
    if (error_.empty() && sqlite3_prepare_v2(db, sql.c_str(), -1, &statement, nullptr) != SQLITE_OK)
      note_failure(db);
    return {statement, sqlite3_finalize};
  }

  void each_row(sqlite3* db, const std::string& sql,
                const std::function<void(sqlite3_stmt*)>& use) {
    const Handle statement = prepare(db, sql);
    while (error_.empty()) {
      const int code = sqlite3_step(statement.get());
      if (code == SQLITE_DONE) return;
      if (code != SQLITE_ROW) return note_failure(db);
      use(statement.get());
    }
  }

  void exec(const std::string& sql) {
    if (error_.empty() && sqlite3_exec(to_, sql.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK)
      note_failure(to_);
  }

  // The text comes from the file, so anything after its first statement must not run.
  void create(const std::string& sql) {
    each_row(to_, sql, [](sqlite3_stmt*) {});
  }

  void transfer(const std::string& select, const std::string& insert_sql) {
    const Handle insert = prepare(to_, insert_sql);
    each_row(from_, select, [&](sqlite3_stmt* row) {
      int code = SQLITE_OK;
      for (int i = 0; i < sqlite3_column_count(row) && code == SQLITE_OK; ++i)
        code = sqlite3_bind_value(insert.get(), i + 1, sqlite3_column_value(row, i));
      if (code != SQLITE_OK || sqlite3_step(insert.get()) != SQLITE_DONE) note_failure(to_);
      sqlite3_reset(insert.get());
    });
  }

  // False for a WITHOUT ROWID table, and for one whose INTEGER PRIMARY KEY is the rowid.
  bool has_separate_rowid(const std::string& quoted, bool has_key) {
    if (!has_key) return true;
    std::string key_index;
    each_row(from_, "PRAGMA main.index_list(" + quoted + ')', [&](sqlite3_stmt* row) {
      if (text_at(row, 3) == "pk") key_index = name_in_quotes(text_at(row, 1));
    });
    bool found = false;
    constexpr int kRowidColumn = -1;
    if (!key_index.empty())
      each_row(from_, "PRAGMA main.index_xinfo(" + key_index + ')', [&](sqlite3_stmt* row) {
        found = found || sqlite3_column_int(row, 1) == kRowidColumn;
      });
    return found;
  }

  void copy_table(const std::string& table) {
    const std::string quoted = name_in_quotes(table);
    std::set<std::string> taken;
    std::string columns;
    std::string values;
    const auto add = [&](const std::string& column) {
      columns += (columns.empty() ? "" : ",") + column;
      values += values.empty() ? "?" : ",?";
    };
    bool has_key = false;
    each_row(from_, "PRAGMA main.table_xinfo(" + quoted + ')', [&](sqlite3_stmt* row) {
      taken.insert(to_lower(text_at(row, 1)));
      has_key = has_key || sqlite3_column_int(row, 5) > 0;
      const bool is_generated = sqlite3_column_int(row, 6) != 0;
      if (!is_generated) add(name_in_quotes(text_at(row, 1)));
    });
    // If columns have taken all three names, no statement can see the rowid.
    if (has_separate_rowid(quoted, has_key) && !LOCKSTEP_BUG(load_renumbers_rows))
      for (const char* name : {"rowid", "_rowid_", "oid"}) {
        if (taken.contains(name)) continue;
        add(name);
        break;
      }
    transfer("SELECT " + columns + " FROM main." + quoted + " NOT INDEXED",
             "INSERT OR ABORT INTO main." + quoted + '(' + columns + ") VALUES(" + values + ')');
  }

  sqlite3* const from_;
  sqlite3* const to_;
  std::string error_;
};

}  // namespace

std::string copy_rows(sqlite3* from, sqlite3* to) {
  return RowCopier(from, to).run();
}

}  // namespace lockstep::sql
