// Access to the inside of SQLite's handles. A connection to a cluster is a real in-memory
// connection that runs no SQL, and each of its statements is a real statement that is never
// stepped. The library fills them with the server's columns, rows, counters and errors, so SQLite's
// own code serves the functions that bind, convert and report.
//
// The caller holds the connection's mutex, unless a comment says otherwise.
#pragma once

#include <sqlite3.h>
#include <stdbool.h>

#ifdef __cplusplus
#include "replaced.h"

extern "C" {
#define LOCKSTEP_DECLARE_LOCAL(name) decltype(name) local_##name;
LOCKSTEP_REPLACED_FUNCTIONS(LOCKSTEP_DECLARE_LOCAL)
#undef LOCKSTEP_DECLARE_LOCAL
#endif

// What the arguments of sqlite3_open_v2() name.
struct OpenTarget {
  char* path;  // It is absolute, or null for a memory or temporary database. Use sqlite3_free().
  bool is_read_only;
  bool has_custom_vfs;
};
// These four need no connection. The first fails if SQLite would refuse the arguments, and may then
// set `message`, which needs sqlite3_free().
int shim_find_target(const char* name, int flags, const char* vfs, struct OpenTarget* target,
                     char** message);
// Makes SQLite ask `allows` before it opens a database file for writing, also for ATTACH.
void shim_guard_files(bool (*allows)(const char* path));
bool shim_has_auto_extensions(void);
// Returns a text for sqlite3_free(), or null without memory.
char* shim_to_utf8(const void* text, int bytes);

// Stops a new in-memory connection from compiling SQL, so that a call which bypasses the library
// fails. SQLite calls `destroy` when it has closed the connection.
void shim_adopt(sqlite3* db, void* owner, void (*destroy)(void*));
// Returns null for a local connection. It takes no lock, and is safe in a signal handler.
void* shim_owner(sqlite3* db);
// Leaves a connection as a failed open does: it can only report its error and be closed.
void shim_disable(sqlite3* db);
// Sets the error, and returns the code as the program has asked to see it. `message` may be null.
int shim_report(sqlite3* db, int code, const char* message);
void shim_set_counters(sqlite3* db, sqlite3_int64 rowid, sqlite3_int64 changes,
                       sqlite3_int64 total);
void shim_clear_interrupt(sqlite3* db);

// The callbacks that the program has set. A busy timeout does not count as a handler.
struct Callbacks {
  int (*busy)(void*, int);
  void* busy_argument;
  int (*progress)(void*);
  void* progress_argument;
  void (*rollback)(void*);
  void* rollback_argument;
  const char* hook;  // The name of a function with which it has set another hook, or null.
};
struct Callbacks shim_callbacks(sqlite3* db);
// Calls `visit` for each "function", "collation" and "module" that the program has registered.
void shim_visit_names(sqlite3* db, void (*visit)(void*, const char* kind, const char* name),
                      void* argument);

// Makes a statement that has the text and the parameters of `sql`, and no columns. With `compiles`,
// it also checks the syntax, which is possible only for a statement that needs no schema.
int shim_make_statement(sqlite3* db, const char* sql, bool compiles, sqlite3_stmt** statement);
// Compiles a statement that SQLite itself runs, on the empty in-memory database. It can call the
// program's functions.
int shim_prepare_local(sqlite3* db, const char* sql, sqlite3_stmt** statement);
// Tells those statements from the ones of shim_make_statement(). It takes no lock.
bool shim_is_local(sqlite3_stmt* statement);
// `explain` is the result of sqlite3_stmt_isexplain().
void shim_set_kind(sqlite3_stmt* statement, bool is_read_only, int explain);
// These two return false without memory. The texts are the name, the declared type, the database,
// the table and the original column, and may be null. A null name keeps the present one.
bool shim_set_column_count(sqlite3_stmt* statement, int count);
bool shim_set_column(sqlite3_stmt* statement, int column, const char* const texts[5]);
// Raises the statement's mark, which starts at 0, to `level`. Returns whether it was lower. This
// takes no lock.
bool shim_raise_mark(sqlite3_stmt* statement, int level);
sqlite3_value* shim_argument(sqlite3_stmt* statement, int index);  // The first has index 0.

// These calls mark the life of one execution, and call the program's trace callback. A statement
// must be rewound before it is finalized.
void shim_start(sqlite3_stmt* statement);
void shim_show_row(sqlite3_stmt* statement);
void shim_halt(sqlite3_stmt* statement);
void shim_rewind(sqlite3_stmt* statement);

struct Cell {
  int type;  // SQLITE_INTEGER or another fundamental type.
  sqlite3_int64 integer;
  double real;
  const char* bytes;
  sqlite3_int64 size;
};
// Sets every value of the current row to NULL.
void shim_clear_row(sqlite3_stmt* statement);
// Sets a NULL of the current row to this value, and returns a result code. SQLite borrows the bytes
// of a text or blob until the row is cleared or the statement halts. A zero byte must follow them.
int shim_set_cell(sqlite3_stmt* statement, int column, const struct Cell* cell);

#ifdef __cplusplus
}
#endif
