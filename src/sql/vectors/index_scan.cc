#include "sql/vectors/index_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/text/sql_tokens.h"
#include "sql/sandbox/bounded.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"
#include "sql/vectors/index_text.h"
#include "sql/vectors/value.h"

namespace lockstep::sql::vectors {
namespace {

constexpr std::size_t kShownBytes = 100;

std::unexpected<SearchError> wrong_index(std::string_view index, std::string_view why) {
  return search_refused(
      fmt::format("cannot search index {}: {}", index.substr(0, kShownBytes), why));
}

// Returns a query at the row with the index's table and text.
Searched<NestedQuery> find_index(sqlite3* db, std::string_view index) {
  TRY_ASSIGN(NestedQuery found, prepare_nested(db,
                                               "SELECT tbl_name, sql FROM main.sqlite_schema "
                                               "WHERE type = 'index' AND name = ? COLLATE NOCASE"));
  const std::string bare = bare_name(index);
  for (const std::string_view name : {index, std::string_view(bare)}) {
    sqlite3_reset(found.get());
    int code = sqlite3_bind_text64(found.get(), 1, name.data(), name.size(), SQLITE_TRANSIENT,
                                   SQLITE_UTF8);
    if (code == SQLITE_OK) code = sqlite3_step(found.get());
    if (code == SQLITE_ROW) return found;
    if (code != SQLITE_DONE) return nested_error(db, code);
  }
  return search_refused(fmt::format("no such index: {}", index.substr(0, kShownBytes)));
}

// One column of a PRAGMA's rows, in lower case. A user's table could hide its table-valued form.
Searched<std::vector<std::string>> names_from(sqlite3* db, std::string_view pragma,
                                              std::string_view table, int column) {
  TRY_ASSIGN(const NestedQuery rows,
             prepare_nested(db, fmt::format("PRAGMA main.{}({})", pragma, table)));
  std::vector<std::string> names;
  int code = SQLITE_OK;
  while ((code = sqlite3_step(rows.get())) == SQLITE_ROW)
    names.push_back(to_lower(content_of(sqlite3_column_value(rows.get(), column))));
  if (code != SQLITE_DONE) return nested_error(db, code);
  return names;
}

Searched<std::string> name_of_rowid(sqlite3* db, std::string_view index, std::string_view table) {
  TRY_ASSIGN(const std::vector<std::string> columns, names_from(db, "table_xinfo", table, 1));
  for (const std::string_view name : {"rowid", "_rowid_", "oid"})
    if (std::ranges::count(columns, name) == 0) return std::string(name);
  return wrong_index(index,
                     "the columns rowid, _rowid_ and oid hide the rowid; rename one of them");
}

// In an index, a double-quoted word that names no column is a string. A query takes it for one only
// if the connection allows that, so this returns the condition with such words in single quotes.
Searched<std::string> with_plain_strings(sqlite3* db, std::string_view table,
                                         std::string_view where) {
  if (!where.contains('"')) return std::string(where);
  TRY_ASSIGN(std::vector<std::string> columns, names_from(db, "table_xinfo", table, 1));
  columns.insert(columns.end(), {"rowid", "_rowid_", "oid"});
  std::ranges::sort(columns);
  std::string text;
  std::size_t copied = 0;
  SqlTokens tokens(where);
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next()) {
    if (!token.starts_with('"')) continue;
    const std::string word = bare_name(token);
    const std::string_view next = tokens.peek();
    if (next == "." || next == "(" || std::ranges::binary_search(columns, to_lower(word))) continue;
    text.append(where.substr(copied, tokens.begin() - copied)).append(" '");
    for (const char c : word) text.append(c == '\'' ? 2 : 1, c);
    text += "' ";
    copied = tokens.end();
  }
  return text.append(where.substr(copied));
}

// `where` is the index's clause with its keyword, or empty.
std::string one_row_clause(std::string_view where, std::string_view id) {
  if (where.empty()) return fmt::format("WHERE {} = ?1", id);
  return fmt::format("WHERE {} = ?1 AND ({})", id, where.substr(std::string_view("WHERE").size()));
}

// The id of the current row, for a message.
std::string id_text(sqlite3_stmt* rows) {
  sqlite3_value* const id = sqlite3_column_value(rows, 0);
  const int type = sqlite3_value_type(id);
  if (type == SQLITE_INTEGER) return std::to_string(sqlite3_value_int64(id));
  if (type == SQLITE_FLOAT) return fmt::format("{}", sqlite3_value_double(id));
  const std::string_view bytes = content_of(id).substr(0, kShownBytes);
  if (type == SQLITE_TEXT) return fmt::format("'{}'", bytes);
  std::string text = "x'";
  for (const unsigned char byte : bytes) text += fmt::format("{:02x}", byte);
  return text + '\'';
}

}  // namespace

Searched<Scan> prepare_scan(sqlite3* db, std::string_view index, ScanScope scope) {
  TRY_ASSIGN(const NestedQuery found, find_index(db, index));
  const std::string table = name_in_quotes(content_of(sqlite3_column_value(found.get(), 0)));
  const std::string_view sql = content_of(sqlite3_column_value(found.get(), 1));
  if (!charge(db, sql.size())) return search_failed(SQLITE_INTERRUPT);
  const Result<IndexText> text = parse_index(sql);
  if (!text) return wrong_index(index, text.error().text);
  // For a table, this PRAGMA lists the primary key if there is no rowid.
  TRY_ASSIGN(const std::vector<std::string> key, names_from(db, "index_info", table, 2));
  if (key.size() > 1)
    return wrong_index(index, "its table must have a rowid, or a primary key of one column");
  TRY_ASSIGN(const std::string id,
             key.empty() ? name_of_rowid(db, index, table) : name_in_quotes(key[0]));
  TRY_ASSIGN(const std::string where, with_plain_strings(db, table, text->where));
  const std::string clauses =
      scope == ScanScope::one_row
          ? one_row_clause(where, id)
          : fmt::format("{} {}", LOCKSTEP_BUG(search_ignores_where) ? "" : where,
                        key.empty() ? "" : "ORDER BY 1");
  TRY_ASSIGN(NestedQuery rows, prepare_nested(db, fmt::format("SELECT {}, {} FROM main.{} {}", id,
                                                              text->column, table, clauses)));
  const char* const declared = sqlite3_column_decltype(rows.get(), 1);
  const std::optional<Shape> shape = shape_of_column(declared == nullptr ? "" : declared);
  if (!shape)
    return wrong_index(index, fmt::format("its column must have a type such as F32_BLOB(768), with "
                                          "1 to {} elements",
                                          kElementsMax));
  if (const Status known = check_metric(shape->type, text->metric); !known)
    return wrong_index(index, known.error().text);
  return Scan{std::move(rows), key.empty(), *shape, text->metric, table, id};
}

std::string describe_row(const Scan& scan) {
  return fmt::format("the row of {} with {} = {}", scan.table, scan.id, id_text(scan.rows.get()));
}

std::string mismatch_of(const Result<Vector>& vector, Shape declared) {
  return vector ? difference_of(vector->shape, declared) : vector.error().text;
}

Searched<NestedQuery> prepare_nested(sqlite3* db, const std::string& sql) {
  sqlite3_stmt* statement = nullptr;
  const int code = sqlite3_prepare_v2(db, sql.c_str(), -1, &statement, nullptr);
  if (code != SQLITE_OK) return nested_error(db, code);
  return NestedQuery(statement, &sqlite3_finalize);
}

std::unexpected<SearchError> nested_error(sqlite3* db, int code) {
  return std::unexpected(SearchError{code, sqlite3_errmsg(db)});
}

}  // namespace lockstep::sql::vectors
