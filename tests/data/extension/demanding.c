// A SQLite extension for tests/e2e/settings/extensions_test, with habits that real extensions have:
//   scratch(BYTES)        allocates, and crashes if that fails
//   declare(NAME, EXPR)   stores a function without arguments in the table `declared`
//   run(SQL)              runs the statements on the calling connection
//   crash(HOW)            0 is a null pointer, 1 a stack overflow, and 2 abort()
// The entry point creates that table, fails if it cannot, and registers the stored functions. Each
// of them has a statement that is never finalized.
#include <sqlite3ext.h>
#include <stdlib.h>
#include <string.h>
SQLITE_EXTENSION_INIT1

static void scratch(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count;
  const int bytes = sqlite3_value_int(values[0]);
  char* const memory = sqlite3_malloc(bytes);
  memset(memory, 0, (size_t)bytes);
  sqlite3_free(memory);
  sqlite3_result_int(context, bytes);
}

static int descend(int depth) {
  volatile char frame[1024] = {1};
  return depth < 0 ? 0 : descend(depth + 1) + frame[0];
}

static void crash(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count;
  const int how = sqlite3_value_int(values[0]);
  if (how == 2) abort();
  volatile int* const null = sqlite3_user_data(context);
  sqlite3_result_int(context, how == 1 ? descend(0) : *null);
}

static void call_declared(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count, (void)values;
  sqlite3_stmt* const statement = sqlite3_user_data(context);
  if (sqlite3_step(statement) == SQLITE_ROW) sqlite3_result_value(context, sqlite3_column_value(statement, 0));
  sqlite3_reset(statement);
}

// `row` has the name and the statement.
static int add_declared(sqlite3* db, char** row) {
  sqlite3_stmt* statement = 0;
  const int code = sqlite3_prepare_v2(db, row[1], -1, &statement, 0);
  return code != SQLITE_OK ? code : sqlite3_create_function(db, row[0], 0, SQLITE_UTF8, statement, call_declared, 0, 0);
}

static void declare(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count;
  char* const sql = sqlite3_mprintf("REPLACE INTO declared VALUES(%Q, 'SELECT %q')", sqlite3_value_text(values[0]),
                                    sqlite3_value_text(values[1]));
  const int code = sqlite3_exec(sqlite3_context_db_handle(context), sql, 0, 0, 0);
  sqlite3_free(sql);
  if (code != SQLITE_OK) sqlite3_result_error_code(context, code);
}

static void run(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count;
  const int code = sqlite3_exec(sqlite3_context_db_handle(context), (const char*)sqlite3_value_text(values[0]), 0, 0, 0);
  if (code != SQLITE_OK) sqlite3_result_error_code(context, code);
}

int ENTRY_POINT(sqlite3* db, char** error, const sqlite3_api_routines* api) {
  SQLITE_EXTENSION_INIT2(api);
  sqlite3_create_function(db, "scratch", 1, SQLITE_UTF8, 0, scratch, 0, 0);
  sqlite3_create_function(db, "crash", 1, SQLITE_UTF8, 0, crash, 0, 0);
  sqlite3_create_function(db, "declare", 2, SQLITE_UTF8, 0, declare, 0, 0);
  sqlite3_create_function(db, "run", 1, SQLITE_UTF8, 0, run, 0, 0);
  char** table = 0;
  int rows = 0;
  int code = sqlite3_exec(db, "CREATE TABLE IF NOT EXISTS declared(name PRIMARY KEY, body)", 0, 0, error);
  if (code == SQLITE_OK) code = sqlite3_get_table(db, "SELECT name, body FROM declared", &table, &rows, 0, error);
  for (int i = 1; i <= rows && code == SQLITE_OK; ++i) code = add_declared(db, table + 2 * i);
  sqlite3_free_table(table);
  return code;
}
