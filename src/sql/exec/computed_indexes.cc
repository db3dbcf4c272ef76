#include "sql/exec/computed_indexes.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <string_view>

namespace lockstep::sql {
namespace {

std::string as_identifier(std::string_view name) {
  std::string text = "\"";
  for (const char c : name) text.append(c == '"' ? 2 : 1, c);
  return text + '"';
}

// It uses PRAGMA statements, because a user's table can hide the table-valued functions.
class IndexRefresher {
 public:
  explicit IndexRefresher(sqlite3* db) : db_(db) {}
  IndexRefresh take() { return std::move(result_); }

  void refresh_all() {
    constexpr const char* kIndexedTables =
        "SELECT DISTINCT tbl_name FROM main.sqlite_schema WHERE type='index' ORDER BY 1";
    for (const Row& table : query(kIndexedTables, "read the schema")) refresh(table[0]);
  }

  bool is_of_other_version() {
    // Bytes 96 to 99 of the header ("Database File Format", 1.3.16).
    const Rows header = query("SELECT hex(substr(data,97,4)) FROM sqlite_dbpage WHERE pgno=1",
                              "read the database header");
    return !header.empty() && header[0][0] != fmt::format("{:08X}", sqlite3_libversion_number());
  }

  void write_header() {
    for (const Row& version : query("PRAGMA main.user_version", "read the database header"))
      query("PRAGMA main.user_version=" + version[0], "write the database header");
  }

 private:
  using Row = std::vector<std::string>;
  using Rows = std::vector<Row>;

  void refresh(const std::string& table) {
    const std::vector<std::string> indexes = computed_indexes_of(table);
    if (indexes.empty()) return;
    const Rows findings = pragma("integrity_check", table);
    // "***" begins a report of damaged pages, which a rebuild could spread.
    if (findings.empty() || findings[0][0] == "ok" || findings[0][0].starts_with("***")) return;
    for (const std::string& index : indexes) {
      const std::size_t problems = result_.problems.size();
      query("REINDEX main." + as_identifier(index), "rebuild the stale index " + index);
      if (result_.code == SQLITE_OK && result_.problems.size() == problems)
        result_.rebuilt.push_back(index);
    }
  }

  std::vector<std::string> computed_indexes_of(const std::string& table) {
    constexpr std::size_t kIndexName = 1, kIsPartial = 4;  // of index_list
    constexpr std::size_t kColumnOfKey = 1;                // of index_info
    constexpr std::size_t kColumnId = 0, kHidden = 6;      // of table_xinfo
    std::vector<std::string> computed_columns{"-2"};       // SQLite's id of an expression
    for (const Row& column : pragma("table_xinfo", table))
      if (column[kHidden] == "2") computed_columns.push_back(column[kColumnId]);
    const auto is_computed = [&computed_columns](const Row& key) {
      return std::ranges::count(computed_columns, key[kColumnOfKey]) > 0;
    };
    std::vector<std::string> names;
    for (const Row& index : pragma("index_list", table)) {
      if (index[kIsPartial] == "1" ||
          std::ranges::any_of(pragma("index_info", index[kIndexName]), is_computed))
        names.push_back(index[kIndexName]);
    }
    return names;
  }

  Rows pragma(std::string_view name, const std::string& object) {
    return query(fmt::format("PRAGMA main.{}({})", name, as_identifier(object)),
                 "check the indexes of " + object);
  }

  // Returns no rows if the statement fails, or if the work has been cut short.
  Rows query(const std::string& sql, const std::string& purpose) {
    Rows rows;
    if (result_.code != SQLITE_OK) return rows;
    const auto add_row = [](void* all, int count, char** values, char**) {
      Row& row = static_cast<Rows*>(all)->emplace_back();
      for (int i = 0; i < count; ++i) row.emplace_back(values[i] == nullptr ? "" : values[i]);
      return 0;
    };
    const int code = sqlite3_exec(db_, sql.c_str(), add_row, &rows, nullptr);
    if (code == SQLITE_OK) return rows;
    const int kind = code & 0xff;
    if (kind == SQLITE_ERROR || kind == SQLITE_CONSTRAINT || kind == SQLITE_TOOBIG)
      result_.problems.push_back(fmt::format("could not {}: {}", purpose, sqlite3_errmsg(db_)));
    else
      result_.code = code;
    return {};
  }

  sqlite3* const db_;
  IndexRefresh result_;
};

}  // namespace

IndexRefresh refresh_computed_indexes(sqlite3* db) {
  IndexRefresher refresher(db);
  refresher.refresh_all();
  return refresher.take();
}

IndexRefresh refresh_computed_indexes_of_other_version(sqlite3* db) {
  IndexRefresher refresher(db);
  if (refresher.is_of_other_version()) {
    refresher.refresh_all();
    refresher.write_header();
  }
  return refresher.take();
}

}  // namespace lockstep::sql
