// A SQLite extension for tests/e2e/settings/extensions_test, with one of each thing that an extension can add:
//   rot13(TEXT)    a deterministic function
//   entropy()      16 bytes from the kernel, which differ on every call and every node
//   BY_LENGTH      a collation: shorter texts first
//   stack          a virtual table with one column, which keeps its rows in the table NAME_items
// With -DREPLACE_LIKE it also replaces LIKE, as ICU does, and with -DFAIL it refuses to start.
#include <sqlite3ext.h>
#include <string.h>
#include <sys/random.h>
SQLITE_EXTENSION_INIT1

static void rot13(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count;
  char* const text = sqlite3_mprintf("%s", sqlite3_value_text(values[0]));
  if (text == 0) return sqlite3_result_error_nomem(context);
  for (char* c = text; *c != 0; ++c)
    if (*c >= 'a' && *c <= 'z') *c = (char)('a' + (*c - 'a' + 13) % 26);
  sqlite3_result_text(context, text, -1, sqlite3_free);
}

static void entropy(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count, (void)values;
  char bytes[16];
  if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes) return sqlite3_result_error(context, "getrandom", -1);
  sqlite3_result_blob(context, bytes, sizeof bytes, SQLITE_TRANSIENT);
}

#ifdef REPLACE_LIKE
static void like(sqlite3_context* context, int count, sqlite3_value** values) {
  (void)count, (void)values;
  sqlite3_result_int(context, 42);
}
#endif

static int by_length(void* unused, int left_bytes, const void* left, int right_bytes, const void* right) {
  (void)unused;
  return left_bytes != right_bytes ? left_bytes - right_bytes : memcmp(left, right, (size_t)left_bytes);
}

typedef struct {
  sqlite3_vtab base;
  sqlite3* db;
  char* items;  // The quoted name of the shadow table.
} Stack;

typedef struct {
  sqlite3_vtab_cursor base;
  sqlite3_stmt* rows;
  int code;  // Of the last step.
} Cursor;

static int prepare(Stack* stack, const char* format, sqlite3_stmt** statement) {
  char* const sql = sqlite3_mprintf(format, stack->items);
  const int code = sql == 0 ? SQLITE_NOMEM : sqlite3_prepare_v2(stack->db, sql, -1, statement, 0);
  sqlite3_free(sql);
  return code;
}

static int execute(Stack* stack, const char* format, sqlite3_value* parameter) {
  sqlite3_stmt* statement = 0;
  const int code = prepare(stack, format, &statement);
  if (code != SQLITE_OK) return code;
  if (parameter != 0) sqlite3_bind_value(statement, 1, parameter);
  sqlite3_step(statement);
  return sqlite3_finalize(statement);
}

static int stack_disconnect(sqlite3_vtab* table) {
  sqlite3_free(((Stack*)table)->items);
  sqlite3_free(table);
  return SQLITE_OK;
}

static int stack_connect(sqlite3* db, void* unused, int count, const char* const* words, sqlite3_vtab** table,
                         char** error) {
  (void)unused, (void)count, (void)error;
  const int code = sqlite3_declare_vtab(db, "CREATE TABLE x(item)");
  if (code != SQLITE_OK) return code;
  Stack* const stack = sqlite3_malloc(sizeof *stack);
  if (stack == 0) return SQLITE_NOMEM;
  *stack = (Stack){.db = db, .items = sqlite3_mprintf("\"%w\".\"%w_items\"", words[1], words[2])};
  *table = &stack->base;
  return SQLITE_OK;
}

static int stack_create(sqlite3* db, void* unused, int count, const char* const* words, sqlite3_vtab** table,
                        char** error) {
  int code = stack_connect(db, unused, count, words, table, error);
  if (code != SQLITE_OK) return code;
  code = execute((Stack*)*table, "CREATE TABLE %s(item)", 0);
  if (code != SQLITE_OK) stack_disconnect(*table);
  return code;
}

static int stack_destroy(sqlite3_vtab* table) {
  const int code = execute((Stack*)table, "DROP TABLE %s", 0);
  return code == SQLITE_OK ? stack_disconnect(table) : code;
}

static int stack_best_index(sqlite3_vtab* table, sqlite3_index_info* info) {
  (void)table, (void)info;
  return SQLITE_OK;
}

static int stack_open(sqlite3_vtab* table, sqlite3_vtab_cursor** opened) {
  Cursor* const cursor = sqlite3_malloc(sizeof *cursor);
  if (cursor == 0) return SQLITE_NOMEM;
  memset(cursor, 0, sizeof *cursor);
  const int code = prepare((Stack*)table, "SELECT rowid, item FROM %s ORDER BY rowid DESC", &cursor->rows);
  if (code == SQLITE_OK) *opened = &cursor->base;
  if (code != SQLITE_OK) sqlite3_free(cursor);
  return code;
}

static int stack_close(sqlite3_vtab_cursor* cursor) {
  sqlite3_finalize(((Cursor*)cursor)->rows);
  sqlite3_free(cursor);
  return SQLITE_OK;
}

static int stack_next(sqlite3_vtab_cursor* base) {
  Cursor* const cursor = (Cursor*)base;
  cursor->code = sqlite3_step(cursor->rows);
  return cursor->code == SQLITE_ROW || cursor->code == SQLITE_DONE ? SQLITE_OK : cursor->code;
}

static int stack_filter(sqlite3_vtab_cursor* cursor, int plan, const char* text, int count, sqlite3_value** values) {
  (void)plan, (void)text, (void)count, (void)values;
  sqlite3_reset(((Cursor*)cursor)->rows);
  return stack_next(cursor);
}

static int stack_eof(sqlite3_vtab_cursor* cursor) {
  return ((Cursor*)cursor)->code != SQLITE_ROW;
}

static int stack_column(sqlite3_vtab_cursor* cursor, sqlite3_context* context, int column) {
  sqlite3_result_value(context, sqlite3_column_value(((Cursor*)cursor)->rows, column + 1));
  return SQLITE_OK;
}

static int stack_rowid(sqlite3_vtab_cursor* cursor, sqlite3_int64* rowid) {
  *rowid = sqlite3_column_int64(((Cursor*)cursor)->rows, 0);
  return SQLITE_OK;
}

static int stack_update(sqlite3_vtab* table, int count, sqlite3_value** values, sqlite3_int64* rowid) {
  Stack* const stack = (Stack*)table;
  if (count == 1 || sqlite3_value_type(values[0]) != SQLITE_NULL) return SQLITE_CONSTRAINT;
  const int code = execute(stack, "INSERT INTO %s VALUES(?)", values[2]);
  *rowid = sqlite3_last_insert_rowid(stack->db);
  return code;
}

static int stack_shadow_name(const char* suffix) {
  return strcmp(suffix, "items") == 0;
}

static const sqlite3_module kStack = {
    .iVersion = 3, .xCreate = stack_create, .xConnect = stack_connect, .xBestIndex = stack_best_index,
    .xDisconnect = stack_disconnect, .xDestroy = stack_destroy, .xOpen = stack_open, .xClose = stack_close,
    .xFilter = stack_filter, .xNext = stack_next, .xEof = stack_eof, .xColumn = stack_column,
    .xRowid = stack_rowid, .xUpdate = stack_update, .xShadowName = stack_shadow_name};

int ENTRY_POINT(sqlite3* db, char** error, const sqlite3_api_routines* api) {
  SQLITE_EXTENSION_INIT2(api);
#ifdef FAIL
  *error = sqlite3_mprintf("no licence");
  return SQLITE_ERROR;
#endif
  (void)error;
  int code = sqlite3_create_function(db, "rot13", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, 0, rot13, 0, 0);
  if (code == SQLITE_OK) code = sqlite3_create_function(db, "entropy", 0, SQLITE_UTF8, 0, entropy, 0, 0);
#ifdef REPLACE_LIKE
  if (code == SQLITE_OK) code = sqlite3_create_function(db, "like", 2, SQLITE_UTF8, 0, like, 0, 0);
#endif
  if (code == SQLITE_OK) code = sqlite3_create_collation(db, "BY_LENGTH", SQLITE_UTF8, 0, by_length);
  return code == SQLITE_OK ? sqlite3_create_module(db, "stack", &kStack, 0) : code;
}
