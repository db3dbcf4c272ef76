// sqlite3_table_column_metadata(). No PRAGMA reports a column's collation or AUTOINCREMENT, so the
// table's definition is copied into a scratch database, where SQLite parses it.
#include <initializer_list>
#include <memory>

#include "connection.h"

namespace lockstep::library {
namespace {

// Sets `script` to the SQL that gives an empty database the table, if `schema` has one of that
// name. A definition that is stored as text is never run, and may use functions that only the
// server has.
int fetch_definition(sqlite3* db, const char* schema, const char* table, char*& script) {
  char* const query = sqlite3_mprintf(
      "SELECT name, sql FROM \"%w\".sqlite_master WHERE type = 'table' AND name = %Q COLLATE "
      "NOCASE",
      schema, table);
  if (query == nullptr) return SQLITE_NOMEM;
  const auto take = [](void* found, int count, char** values, char**) {
    char*& text = *static_cast<char**>(found);
    if (count != 2 || text != nullptr) return 1;
    text = sqlite3_mprintf(
        "CREATE TABLE t(a); PRAGMA writable_schema=ON; UPDATE sqlite_master SET name = %Q, "
        "tbl_name = %Q, sql = %Q; PRAGMA writable_schema=RESET",
        values[0], values[0], values[1]);
    return text == nullptr ? 1 : 0;
  };
  const int code = sqlite3_exec(db, query, take, static_cast<void*>(&script), nullptr);
  sqlite3_free(query);
  return code;
}

}  // namespace

extern "C" int sqlite3_table_column_metadata(sqlite3* db, const char* schema, const char* table,
                                             const char* column, const char** type,
                                             const char** collation, int* is_not_null, int* is_key,
                                             int* is_autoincrement) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr)
    return local_sqlite3_table_column_metadata(db, schema, table, column, type, collation,
                                               is_not_null, is_key, is_autoincrement);
  for (const char** const text : {type, collation})
    if (text != nullptr) *text = nullptr;
  for (int* const flag : {is_not_null, is_key, is_autoincrement})
    if (flag != nullptr) *flag = 0;
  return connection->locked([&] {
    char* script = nullptr;
    int code = SQLITE_OK;
    if (schema == nullptr && connection->caller().state().has_objects)
      code = fetch_definition(db, "temp", table, script);
    if (code == SQLITE_OK && script == nullptr)
      code = fetch_definition(db, schema != nullptr ? schema : "main", table, script);
    const std::unique_ptr<char, void (*)(void*)> owned_script(script, sqlite3_free);
    if (code != SQLITE_OK) return code;
    sqlite3* scratch = nullptr;
    code = local_sqlite3_open(":memory:", &scratch);
    const std::unique_ptr<sqlite3, int (*)(sqlite3*)> owned_scratch(scratch, sqlite3_close);
    if (code == SQLITE_OK) code = local_sqlite3_exec(scratch, script, nullptr, nullptr, nullptr);
    const char* found_type = nullptr;
    const char* found_collation = nullptr;
    if (code == SQLITE_OK)
      code = local_sqlite3_table_column_metadata(scratch, nullptr, table, column, &found_type,
                                                 &found_collation, is_not_null, is_key,
                                                 is_autoincrement);
    if (type != nullptr) *type = connection->keep(found_type);
    if (collation != nullptr) *collation = connection->keep(found_collation);
    return connection->report(code, code == SQLITE_OK ? nullptr : sqlite3_errmsg(scratch));
  });
}

}  // namespace lockstep::library
