// An extension with a function that writes: add_note() inserts a row into the table notes.
#include <sqlite3ext.h>
SQLITE_EXTENSION_INIT1

static void add_note(sqlite3_context* context, int count, sqlite3_value** values) {
  sqlite3* db = sqlite3_context_db_handle(context);
  if (sqlite3_exec(db, "INSERT INTO notes VALUES (1)", 0, 0, 0) != SQLITE_OK)
    sqlite3_result_error(context, sqlite3_errmsg(db), -1);
}

int sqlite3_extension_init(sqlite3* db, char** error, const sqlite3_api_routines* api) {
  SQLITE_EXTENSION_INIT2(api);
  return sqlite3_create_function(db, "add_note", 0, SQLITE_UTF8, 0, add_note, 0, 0);
}
