// Makes random calls of SQLite's API on a database, and prints all that they return.
// library_calls_test compares the output for a cluster with that for a file.
//   lockstep-library-calls PATH SEED COUNT
#include <sqlite3.h>

#include <array>
#include <cmath>
#include <cstdint>
#include <iostream>
#include <random>
#include <string>

namespace {

// Each query sorts, so that a cursor on a file sees no later write either.
constexpr std::array kTexts{
    "SELECT * FROM t ORDER BY -id",
    "SELECT a AS x, id + 0.5, b FROM t WHERE a IS NOT ?1 ORDER BY -id; SELECT 2",
    "SELECT ?3, :name, :name, @other, $last, ?, '?;' /* ?; */ -- ?",
    ";; VALUES (?, 1e999), (x'', -0.0) ;tail",
    "SELECT changes(), last_insert_rowid(), total_changes()",
    "SELECT name FROM sqlite_master ORDER BY name",
    "SELECT 'a\xff''b' AS latin",
    "SELECT abs(-9223372036854775807 - 1)",
    "SELECT missing FROM t",
    "INSERT INTO t(a, b) VALUES (?, ?)",
    "INSERT INTO t(a) VALUES (?1), (?2) RETURNING id, a",
    "INSERT OR FAIL INTO t(a) VALUES (?), (?), (?)",
    "INSERT OR ROLLBACK INTO t(a) VALUES (?)",
    "INSERT OR IGNORE INTO t(id, a) VALUES (3, ?)",
    "INSERT INTO child VALUES (1000)",
    "UPDATE t SET b = ? WHERE id % 2",
    "DELETE FROM t WHERE id % 3 = 0 OR a IS NULL",
    "DELETE FROM child",
    "BEGIN",
    "begin immediate transaction",
    "BEGIN NOTHING",
    "COMMIT",
    "END; SELECT 1",
    "ROLLBACK",
    "SAVEPOINT s",
    "RELEASE s",
    "ROLLBACK TO s",
    " -- nothing",
};
// These take effect when a file compiles them, or end its cursors, so they run alone and at once.
constexpr std::array kSettings{
    "ALTER TABLE t ADD COLUMN c REAL DEFAULT 2",
    "ALTER TABLE t DROP COLUMN c",
    "CREATE TRIGGER g AFTER UPDATE ON t BEGIN SELECT CASE 1 WHEN 1 THEN ';' END; DELETE FROM "
    "child; END; SELECT 3",
    "DROP TRIGGER g",
    "PRAGMA foreign_keys=ON; PRAGMA foreign_keys",
    "PRAGMA foreign_keys=OFF; PRAGMA table_info(t)",
};

void show(const void* text) {
  std::cout << " [" << (text != nullptr ? static_cast<const char*>(text) : "null") << ']';
}

class Calls {
 public:
  Calls(const char* path, unsigned long seed) : random_(seed), has_hook_(seed % 3 == 2) {
    std::cout << sqlite3_open(path, &db_);
    sqlite3_extended_result_codes(db_, static_cast<int>(seed % 2));
    run("DROP TABLE IF EXISTS child; DROP TABLE IF EXISTS t; CREATE TABLE t(id INTEGER PRIMARY "
        "KEY, a UNIQUE, b TEXT COLLATE NOCASE);"
        "CREATE TABLE child(id REFERENCES t DEFERRABLE INITIALLY DEFERRED)");
    if (has_hook_) sqlite3_rollback_hook(db_, [](void*) { std::cout << " rollback"; }, nullptr);
  }
  // The statements outlive the connection, and one runs after it. That one is new, because SQLite
  // cannot compile an outdated one again by then.
  ~Calls() {
    prepare(statements_[0]);
    std::cout << "close " << sqlite3_close_v2(db_) << ' ' << sqlite3_step(statements_[0]) << '\n';
    for (sqlite3_stmt* const statement : statements_) sqlite3_finalize(statement);
  }

  void call() {
    sqlite3_stmt*& statement = statements_[below(statements_.size())];
    const unsigned choice = below(30);
    if (choice < 4 || statement == nullptr) return prepare(statement);
    if (choice < 10) return bind(statement);
    if (choice < 21) return step(statement);
    if (choice < 24) return note("reset", sqlite3_reset(statement));
    if (choice < 25)
      return note("clear", sqlite3_reset(statement) + sqlite3_clear_bindings(statement));
    if (choice < 27) return run(kTexts[below(kTexts.size())]);
    if (choice < 28) return get_table();
    if (choice < 29) return show_metadata();
    if (sqlite3_get_autocommit(db_) == 0) return;
    for (sqlite3_stmt* const each : statements_) sqlite3_reset(each);
    // A file also calls the rollback hook when it finds that a statement is outdated.
    const std::string setting = kSettings[below(kSettings.size())];
    if (!has_hook_ || setting.starts_with("PRAGMA")) run(setting.c_str());
  }

 private:
  unsigned below(std::size_t limit) { return static_cast<unsigned>(random_() % limit); }

  void note(const char* call, int code) {
    std::cout << ' ' << call << ' ' << code << " state " << sqlite3_get_autocommit(db_) << ' '
              << sqlite3_changes(db_) << ' ' << sqlite3_total_changes(db_) << ' '
              << sqlite3_last_insert_rowid(db_);
    if (code != SQLITE_OK && code != SQLITE_ROW && code != SQLITE_DONE)
      std::cout << ' ' << sqlite3_extended_errcode(db_) << ' ' << sqlite3_errmsg(db_);
    std::cout << '\n';
  }

  void prepare(sqlite3_stmt*& statement) {
    note("finalize", sqlite3_finalize(statement));
    const std::string sql = kTexts[below(kTexts.size())];
    int code = SQLITE_OK;
    if (below(3) == 0) {
      const std::u16string wide =
          u"/* \u00e9\U0001F600 */" + std::u16string(sql.begin(), sql.end());
      const void* tail = nullptr;
      code = sqlite3_prepare16_v2(db_, wide.c_str(), -1, &statement, &tail);
      if (code == SQLITE_OK) std::cout << static_cast<const char16_t*>(tail) - wide.c_str();
    } else {
      const char* tail = nullptr;
      code = sqlite3_prepare_v3(db_, sql.c_str(), below(2) == 0 ? -1 : static_cast<int>(sql.size()),
                                0, &statement, &tail);
      if (code == SQLITE_OK) show(tail);
    }
    show(sqlite3_sql(statement));
    std::cout << sqlite3_stmt_readonly(statement) << sqlite3_column_count(statement);
    for (int i = 0; i <= sqlite3_bind_parameter_count(statement); ++i)
      show(sqlite3_bind_parameter_name(statement, i));
    note("prepare", code);
  }

  void bind(sqlite3_stmt* statement) {
    constexpr std::array kReals{0.1 + 0.2, -0.0, 5e-324, 1e20, -HUGE_VAL, static_cast<double>(NAN)};
    const int index = static_cast<int>(below(4));
    const int size = static_cast<int>(below(6));
    switch (below(6)) {
      case 0:
        return note("integer", sqlite3_bind_int64(statement, index, size == 0 ? INT64_MIN : size));
      case 1:
        return note("real", sqlite3_bind_double(statement, index, kReals[size]));
      case 2:
        return note("text",
                    sqlite3_bind_text(statement, index, "7\0\xc3\xa9\"", size, SQLITE_STATIC));
      case 3:
        return note("text16", sqlite3_bind_text16(statement, index, u"1.5\u20ac\n", 2 * size,
                                                  SQLITE_TRANSIENT));
      case 4:
        return note("blob", sqlite3_bind_blob(statement, index, "12\0\xff.", size, SQLITE_STATIC));
      default:
        return note("zeroblob", sqlite3_bind_zeroblob(statement, index, size));
    }
  }

  // A write runs to its end, because on a file it holds the transaction until then.
  void step(sqlite3_stmt* statement) {
    int code = SQLITE_OK;
    show(sqlite3_sql(statement));
    do {
      code = sqlite3_step(statement);
      // On a file, a COMMIT that has failed a deferred constraint counts as busy until its reset.
      if (sqlite3_extended_errcode(db_) == SQLITE_CONSTRAINT_FOREIGNKEY) sqlite3_reset(statement);
      std::cout << sqlite3_stmt_busy(statement);
      for (int i = 0; i < sqlite3_data_count(statement); ++i) show_column(statement, i);
    } while (code == SQLITE_ROW && sqlite3_stmt_readonly(statement) == 0);
    note("step", code);
  }

  void show_column(sqlite3_stmt* statement, int i) {
    for (const auto text_of :
         {sqlite3_column_name, sqlite3_column_decltype, sqlite3_column_database_name,
          sqlite3_column_table_name, sqlite3_column_origin_name})
      show(text_of(statement, i));
    std::cout << sqlite3_column_type(statement, i) << ' ' << sqlite3_column_int64(statement, i)
              << ' ' << std::hexfloat << sqlite3_column_double(statement, i) << ' ';
    if (const void* const bytes = sqlite3_column_blob(statement, i))
      std::cout.write(static_cast<const char*>(bytes), sqlite3_column_bytes(statement, i));
  }

  void run(const char* sql) {
    bool stops = below(8) == 0;
    const auto show_row = [](void* is_last, int count, char** values, char** names) {
      for (int i = 0; i < 2 * count; ++i) show(i < count ? names[i] : values[i - count]);
      return static_cast<int>(*static_cast<bool*>(is_last));
    };
    char* message = nullptr;
    show(sql);
    note("exec", sqlite3_exec(db_, sql, show_row, &stops, &message));
    show(message);
    sqlite3_free(message);
  }

  void get_table() {
    char** cells = nullptr;
    int rows = -1;
    int columns = -1;
    char* message = nullptr;
    std::cout << "table "
              << sqlite3_get_table(db_, kTexts[below(9)], &cells, &rows, &columns, &message) << rows
              << columns;
    for (int i = 0; i < (rows + 1) * columns; ++i) show(cells[i]);
    show(message);
    sqlite3_free(message);
    sqlite3_free_table(cells);
  }

  void show_metadata() {
    constexpr std::array<const char*, 5> kColumns{"id", "B", "c", "rowid", nullptr};
    const char* const table = below(5) == 0 ? "missing" : "T";
    const char* type = nullptr;
    const char* collation = nullptr;
    int is_key = 0;
    const int code =
        sqlite3_table_column_metadata(db_, nullptr, table, kColumns[below(kColumns.size())], &type,
                                      &collation, nullptr, &is_key, nullptr);
    show(type);
    show(collation);
    note(is_key != 0 ? "key" : "column", code);
  }

  std::mt19937 random_;
  const bool has_hook_;
  sqlite3* db_ = nullptr;
  std::array<sqlite3_stmt*, 4> statements_{};
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  Calls calls(argv[1], std::stoul(argv[2]));
  for (int left = std::stoi(argv[3]); left > 0; --left) calls.call();
}
