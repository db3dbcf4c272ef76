#include "sim/oracles/sqlite_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "sim/oracles/differential.h"
#include "sql/exec/float_text.h"
#include "sql/functions/library.h"

namespace lockstep::sim {
namespace {

using OwnedStatement = std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)>;

OwnedStatement prepare_query(sqlite3* db, const std::string& query) {
  sqlite3_stmt* statement = nullptr;
  sqlite3_prepare_v2(db, query.c_str(), -1, &statement, nullptr);
  return {statement, &sqlite3_finalize};
}

std::string_view column_bytes(sqlite3_stmt* row, int column) {
  const void* const first = sqlite3_column_type(row, column) == SQLITE_BLOB
                                ? sqlite3_column_blob(row, column)
                                : sqlite3_column_text(row, column);
  return {static_cast<const char*>(first),
          static_cast<std::size_t>(sqlite3_column_bytes(row, column))};
}

std::string exact_value(sqlite3_stmt* row, int column) {
  constexpr std::size_t kShownMax = 40;
  const int type = sqlite3_column_type(row, column);
  if (type == SQLITE_NULL) return "NULL";
  if (type == SQLITE_INTEGER) return std::to_string(sqlite3_column_int64(row, column));
  if (type == SQLITE_FLOAT) return fmt::format("{:#}", sqlite3_column_double(row, column));
  const std::string_view bytes = column_bytes(row, column);
  if (type == SQLITE_TEXT && bytes.size() <= kShownMax) return fmt::format("'{}'", bytes);
  return fmt::format("{}({}, {:x})", type == SQLITE_TEXT ? "text" : "blob", bytes.size(),
                     hash64(bytes));
}

}  // namespace

std::string contents_difference(const Contents& got, const Contents& expected) {
  for (const auto& [name, right] : expected) {
    const auto found = got.find(name);
    if (found == got.end()) return name + ": missing";
    if (found->second != right) return name + ": " + difference(found->second, right);
  }
  for (const auto& [name, text] : got)
    if (!expected.contains(name)) return name + ": not expected";
  return "";
}

SqliteFile::SqliteFile(std::string bytes) {
  CHECK(sqlite3_open_v2(":memory:", &db_, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK);
  sql::set_float_digits(db_);
  CHECK(sql::install_library(db_) == SQLITE_OK);
  if (bytes.empty()) return;
  // A database in memory has no WAL.
  if (bytes.size() >= 20) bytes.replace(18, 2, "\1\1");
  auto* const copy = static_cast<unsigned char*>(sqlite3_malloc64(bytes.size()));
  std::memcpy(copy, bytes.data(), bytes.size());
  CHECK(sqlite3_deserialize(db_, "main", copy, std::ssize(bytes), std::ssize(bytes),
                            SQLITE_DESERIALIZE_FREEONCLOSE | SQLITE_DESERIALIZE_RESIZEABLE) ==
        SQLITE_OK);
}

SqliteFile::~SqliteFile() {
  CHECK(sqlite3_close(db_) == SQLITE_OK);
}

Status SqliteFile::run(const std::string& script) {
  if (sqlite3_exec(db_, script.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK) return {};
  return fail(Errc::invalid, sqlite3_errmsg(db_));
}

std::vector<std::vector<std::string>> SqliteFile::rows(const std::string& query) {
  std::vector<std::vector<std::string>> all;
  const OwnedStatement statement = prepare_query(db_, query);
  while (statement && sqlite3_step(statement.get()) == SQLITE_ROW) {
    auto& row = all.emplace_back();
    for (int i = 0; i < sqlite3_column_count(statement.get()); ++i)
      row.emplace_back(column_bytes(statement.get(), i));
  }
  return all;
}

std::string SqliteFile::exact_rows(const std::string& query) {
  const OwnedStatement statement = prepare_query(db_, query);
  std::vector<std::string> all;
  int code = statement ? sqlite3_step(statement.get()) : SQLITE_ERROR;
  for (; code == SQLITE_ROW; code = sqlite3_step(statement.get())) {
    std::string& row = all.emplace_back();
    for (int i = 0; i < sqlite3_column_count(statement.get()); ++i)
      row.append(i == 0 ? "" : ",").append(exact_value(statement.get(), i));
  }
  if (code != SQLITE_DONE) return std::string("error: ") + sqlite3_errmsg(db_);
  std::ranges::sort(all);
  return fmt::format("({}), {} rows", fmt::join(all, ") ("), all.size());
}

Contents SqliteFile::contents(Fidelity fidelity, const std::vector<std::string>& tables) {
  const bool is_dump = fidelity == Fidelity::dump;
  // The schema of a dump of the sqlite3 shell is complete only once it is read again.
  if (const Status read = run("PRAGMA writable_schema=RESET; SELECT 1 FROM sqlite_schema"); !read)
    return {{"error", read.error().text}};
  const auto objects = rows(
      "SELECT s.type, s.name, s.tbl_name, s.sql, t.type, t.wr, format('\"%w\"', s.name) "
      "FROM sqlite_schema s LEFT JOIN pragma_table_list t ON t.name = s.tbl_name "
      "WHERE s.tbl_name NOT LIKE 'sqlite!_lockstep%' ESCAPE '!'");
  const bool has_rowids =
      !is_dump ||
      (tables.empty() && std::ranges::any_of(objects, [](auto& o) { return o[4] == "virtual"; }));
  Contents all;
  for (const auto& object : objects) {
    const std::string& name = object[1];
    const std::string& sql = object[3];
    const std::string& kind = object[4];
    if (!tables.empty() && std::ranges::count(tables, object[2]) == 0) continue;
    // A dump computes the statistics again, so their rows may differ.
    if (is_dump && name == "sqlite_stat1") all["statistics"] = "present";
    if (is_dump && (kind == "shadow" || name.starts_with("sqlite_"))) continue;
    if (name == "sqlite_sequence") continue;  // VACUUM drops it if no table needs it.
    if (!name.starts_with("sqlite_")) all[object[0] + ' ' + name] = sql;
    if (object[0] != "table" || (is_dump && sql.contains("content=''"))) continue;
    const char* const rowid = has_rowids && object[5] == "0" ? "_rowid_, " : "";
    all["rows of " + name] = exact_rows(fmt::format("SELECT {}* FROM {}", rowid, object[6]));
    if (kind == "virtual" && (sql.contains("fts4(") || sql.contains("fts5(")))
      all["matches in " + name] =
          exact_rows(fmt::format("SELECT rowid FROM {0} WHERE {0} MATCH 'tea'", object[6]));
  }
  // sqlite_sequence has no key. If a table has several rows, SQLite uses the first, so all count.
  std::map<std::string, std::vector<std::string>> counters;
  for (const auto& row : rows("SELECT name, quote(seq) FROM sqlite_sequence ORDER BY rowid"))
    if (tables.empty() || std::ranges::count(tables, row[0]) > 0)
      counters[row[0]].push_back(row[1]);
  for (const auto& [table, values] : counters)
    if (values.size() > 1 || values[0] != "0")  // A counter of 0 means the same as none.
      all["AUTOINCREMENT counter of " + table] = fmt::format("{}", fmt::join(values, ", "));
  if (!tables.empty()) return all;
  for (const char* const number : {"user_version", "application_id"})
    all[number] = exact_rows(std::string("PRAGMA ") + number);
  return all;
}

std::string SqliteFile::bytes() {
  sqlite3_int64 size = 0;
  const std::unique_ptr<unsigned char, decltype(&sqlite3_free)> image(
      sqlite3_serialize(db_, "main", &size, 0), &sqlite3_free);
  CHECK(image != nullptr);
  return {reinterpret_cast<const char*>(image.get()), static_cast<std::size_t>(size)};
}

}  // namespace lockstep::sim
