// sqlite3_exec() and sqlite3_get_table(), which run a text of several statements. A callback may
// leave with longjmp(), so these functions own only memory from sqlite3_malloc().
#include <climits>
#include <cstdint>
#include <string_view>

#include "connection.h"
#include "sqlite_shell.h"

namespace lockstep::library {
namespace {

using RowCallback = int (*)(void*, int, char**, char**);

int pass_row(sqlite3_stmt* handle, RowCallback callback, void* argument) {
  const int count = sqlite3_column_count(handle);
  auto** const names =
      static_cast<char**>(sqlite3_malloc64((2 * sizeof(char*) * count) + sizeof(char*)));
  if (names == nullptr) return SQLITE_NOMEM;
  char** const values = names + count;
  int code = SQLITE_OK;
  for (int i = 0; i < count; ++i) {
    const bool is_null = sqlite3_column_type(handle, i) == SQLITE_NULL;
    names[i] = const_cast<char*>(sqlite3_column_name(handle, i));
    values[i] = reinterpret_cast<char*>(const_cast<unsigned char*>(sqlite3_column_text(handle, i)));
    if (values[i] == nullptr && !is_null) code = SQLITE_NOMEM;
  }
  values[count] = nullptr;
  if (code == SQLITE_OK && callback(argument, count, values, names) != 0) code = SQLITE_ABORT;
  sqlite3_free(static_cast<void*>(names));
  return code;
}

int run_script(Connection& connection, const char* text, RowCallback callback, void* argument) {
  while (text != nullptr && *text != '\0') {
    const std::string_view sql = first_statement(text, SIZE_MAX);
    text += sql.size();
    while (std::string_view(" \t\n\f\r").contains(*text)) ++text;
    sqlite3_stmt* handle = nullptr;
    if (const int code = connection.prepare(sql, Statement::Use::script, handle); code != SQLITE_OK)
      return code;
    if (handle == nullptr) continue;
    int code = sqlite3_step(handle);
    while (code == SQLITE_ROW) {
      code = callback != nullptr ? pass_row(handle, callback, argument) : SQLITE_OK;
      if (code == SQLITE_OK) code = sqlite3_step(handle);
    }
    if (const int error = sqlite3_finalize(handle); error != SQLITE_OK) return error;
    if (code != SQLITE_DONE) return connection.report(code);
  }
  return connection.report(SQLITE_OK);
}

// sqlite3_free_table() expects the number of used cells in cell 0, and gets the address of cell 1.
struct Table {
  bool add(int count, char** texts) {
    if (used + count > capacity) {
      capacity = 2 * (used + count);
      void* const larger = capacity > INT_MAX ? nullptr
                                              : sqlite3_realloc64(static_cast<void*>(cells),
                                                                  sizeof(char*) * capacity);
      if (larger == nullptr) return false;
      cells = static_cast<char**>(larger);
    }
    for (int i = 0; i < count; ++i) {
      cells[used] = texts[i] != nullptr ? sqlite3_mprintf("%s", texts[i]) : nullptr;
      if (cells[used++] == nullptr && texts[i] != nullptr) return false;
    }
    return true;
  }

  int add_row(int count, char** values, char** names) {
    if (rows > 0 && count != columns) return error = SQLITE_ERROR;
    if ((rows == 0 && !add(count, names)) || !add(count, values)) return error = SQLITE_NOMEM;
    columns = count;
    ++rows;
    return SQLITE_OK;
  }

  char** cells = nullptr;
  std::intptr_t used = 1;
  std::intptr_t capacity = 0;
  int rows = 0;
  int columns = 0;
  int error = SQLITE_OK;
};

}  // namespace

extern "C" {

int sqlite3_exec(sqlite3* db, const char* sql, RowCallback callback, void* argument,
                 char** message) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_exec(db, sql, callback, argument, message);
  return connection->locked([&] {
    if (is_sqlite_shell()) sql = begin_shell_script(sql, connection->caller().in_transaction());
    const int code =
        connection->locked([&] { return run_script(*connection, sql, callback, argument); });
    if (is_sqlite_shell() && code != SQLITE_OK && message == nullptr)
      report_ignored_failure(sqlite3_errmsg(db));
    if (message != nullptr)
      *message = code == SQLITE_OK ? nullptr : sqlite3_mprintf("%s", sqlite3_errmsg(db));
    return code;
  });
}

int sqlite3_get_table(sqlite3* db, const char* sql, char*** cells, int* rows, int* columns,
                      char** message) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_get_table(db, sql, cells, rows, columns, message);
  return connection->locked([&] {
    Table table;
    const auto add_row = [](void* self, int count, char** values, char** names) {
      return static_cast<Table*>(self)->add_row(count, values, names);
    };
    int code = table.add(0, nullptr) ? sqlite3_exec(db, sql, add_row, &table, nullptr)
                                     : connection->report(SQLITE_NOMEM);
    if (table.error != SQLITE_OK)
      code = connection->report(
          table.error, table.error == SQLITE_ERROR
                           ? "sqlite3_get_table() called with two or more incompatible queries"
                           : nullptr);
    const bool is_ok = code == SQLITE_OK;
    if (table.cells != nullptr) {
      table.cells[0] = reinterpret_cast<char*>(table.used);
      if (!is_ok) sqlite3_free_table(table.cells + 1);
    }
    *cells = is_ok ? table.cells + 1 : nullptr;
    if (rows != nullptr) *rows = is_ok ? table.rows : 0;
    if (columns != nullptr) *columns = is_ok ? table.columns : 0;
    if (message != nullptr) *message = is_ok ? nullptr : sqlite3_mprintf("%s", sqlite3_errmsg(db));
    return code;
  });
}

}  // extern "C"
}  // namespace lockstep::library
