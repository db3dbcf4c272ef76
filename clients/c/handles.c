// An unmodified SQLite, in which the functions of replaced.h have other names, and handles.h.
#include "replaced.h"

#define LOCKSTEP_PRAGMA(text) _Pragma(#text)
#define LOCKSTEP_RENAME(name) LOCKSTEP_PRAGMA(redefine_extname name local_##name)
LOCKSTEP_REPLACED_FUNCTIONS(LOCKSTEP_RENAME)

#include <sqlite3.c>

#include "handles.h"

static bool (*allows_file)(const char*);

static int open_guarded(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                        int* out) {
  if (path && (flags & SQLITE_OPEN_MAIN_DB) && (flags & SQLITE_OPEN_READWRITE) &&
      !sqlite3_uri_boolean(path, "immutable", 0) && !allows_file(path)) {
    file->pMethods = NULL;
    return SQLITE_CANTOPEN;
  }
  return unixOpen(vfs, path, file, flags, out);
}

void shim_guard_files(bool (*allows)(const char*)) {
  sqlite3_mutex* const mutex = sqlite3MutexAlloc(SQLITE_MUTEX_STATIC_MAIN);
  sqlite3_mutex_enter(mutex);
  for (sqlite3_vfs* vfs = vfsList; vfs; vfs = vfs->pNext) {
    if (vfs->xOpen != unixOpen) continue;
    if (!allows_file) allows_file = allows;
    vfs->xOpen = open_guarded;
  }
  sqlite3_mutex_leave(mutex);
}

int shim_find_target(const char* name, int flags, const char* vfs_name, struct OpenTarget* target,
                     char** message) {
  const int access = flags & (SQLITE_OPEN_READONLY | SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
  if (access != SQLITE_OPEN_READONLY && (access & ~SQLITE_OPEN_CREATE) != SQLITE_OPEN_READWRITE)
    return SQLITE_MISUSE;
  unsigned mode = (unsigned)flags;
  sqlite3_vfs* vfs = NULL;
  char* file = NULL;
  int code = sqlite3ParseUri(vfs_name, name ? name : "", &mode, &vfs, &file, message);
  if (code != SQLITE_OK) return code;
  target->is_read_only =
      !(mode & SQLITE_OPEN_READWRITE) || sqlite3_uri_boolean(file, "immutable", 0);
  target->has_custom_vfs = vfs->xOpen != open_guarded;
  if (*file && strcmp(file, ":memory:") != 0 && !(mode & SQLITE_OPEN_MEMORY) && vfs != &memdb_vfs) {
    target->path = sqlite3_malloc(SQLITE_MAX_PATHLEN);
    code =
        target->path ? unixFullPathname(vfs, file, SQLITE_MAX_PATHLEN, target->path) : SQLITE_NOMEM;
    if (code == SQLITE_OK_SYMLINK)
      code = (mode & SQLITE_OPEN_NOFOLLOW) ? SQLITE_CANTOPEN_SYMLINK : SQLITE_OK;
  }
  sqlite3_free_filename(file);
  return code;
}

bool shim_has_auto_extensions(void) {
  return sqlite3Autoext.nExt > 0;
}

char* shim_to_utf8(const void* text, int bytes) {
  sqlite3_value* const value = sqlite3ValueNew(NULL);
  sqlite3ValueSetStr(value, bytes, text, SQLITE_UTF16NATIVE, SQLITE_STATIC);
  const char* const converted = sqlite3ValueText(value, SQLITE_UTF8);
  char* const copy = converted ? sqlite3_mprintf("%s", converted) : NULL;
  sqlite3ValueFree(value);
  return copy;
}

static int deny(void* argument, int action, const char* a, const char* b, const char* c,
                const char* d) {
  return SQLITE_DENY;
}

// The owner is kept as the argument of this callback, which SQLite never calls here. Unlike client
// data, that can be read without the mutex, and is destroyed after the last statement.
static unsigned owner_mark(void* owner, const char* schema, unsigned pages, unsigned unused,
                           unsigned size) {
  return 0;
}

void shim_adopt(sqlite3* db, void* owner, void (*destroy)(void*)) {
  sqlite3_autovacuum_pages(db, owner_mark, owner, destroy);
  sqlite3_set_authorizer(db, deny, NULL);
  // Without those of the built-in extensions, all functions and modules are the program's.
  sqlite3_drop_modules(db, NULL);
  for (HashElem* each = sqliteHashFirst(&db->aFunc); each; each = sqliteHashNext(each))
    for (FuncDef* function = sqliteHashData(each); function; function = function->pNext)
      function->xSFunc = NULL;
}

void* shim_owner(sqlite3* db) {
  return db && db->xAutovacPages == owner_mark ? db->pAutovacPagesArg : NULL;
}

void shim_disable(sqlite3* db) {
  sqlite3_set_authorizer(db, deny, NULL);
  db->eOpenState = SQLITE_STATE_SICK;
}

int shim_report(sqlite3* db, int code, const char* message) {
  sqlite3OomClear(db);
  db->errByteOffset = -1;
  sqlite3ErrorWithMsg(db, code, message && *message ? "%s" : NULL, message);
  sqlite3OomClear(db);
  return code & db->errMask;
}

void shim_set_counters(sqlite3* db, sqlite3_int64 rowid, sqlite3_int64 changes,
                       sqlite3_int64 total) {
  db->lastRowid = rowid;
  db->nChange = changes;
  db->nTotalChange = total;
}

void shim_clear_interrupt(sqlite3* db) {
  AtomicStore(&db->u1.isInterrupted, 0);
}

struct Callbacks shim_callbacks(sqlite3* db) {
  struct Callbacks found = {.busy = db->busyHandler.xBusyHandler,
                            .busy_argument = db->busyHandler.pBusyArg,
                            .progress = db->xProgress,
                            .progress_argument = db->pProgressArg,
                            .rollback = db->xRollbackCallback,
                            .rollback_argument = db->pRollbackArg};
  if (found.busy == sqliteDefaultBusyCallback) found.busy = NULL;
  if (db->xCommitCallback) found.hook = "sqlite3_commit_hook";
  if (db->xPreUpdateCallback) found.hook = "sqlite3_preupdate_hook";
  if (db->xUpdateCallback) found.hook = "sqlite3_update_hook";
  return found;
}

static bool is_own_collation(const CollSeq* collation) {
  return collation->xCmp && collation->xCmp != binCollFunc &&
         collation->xCmp != nocaseCollatingFunc && collation->xCmp != rtrimCollFunc;
}

void shim_visit_names(sqlite3* db, void (*visit)(void*, const char*, const char*), void* argument) {
  for (HashElem* each = sqliteHashFirst(&db->aFunc); each; each = sqliteHashNext(each))
    for (FuncDef* function = sqliteHashData(each); function; function = function->pNext)
      if (function->xSFunc && function->xSFunc != sqlite3InvalidFunction)
        visit(argument, "function", function->zName);
  for (HashElem* each = sqliteHashFirst(&db->aCollSeq); each; each = sqliteHashNext(each)) {
    const CollSeq* const encodings = sqliteHashData(each);
    if (is_own_collation(encodings) || is_own_collation(encodings + 1) ||
        is_own_collation(encodings + 2))
      visit(argument, "collation", encodings->zName);
  }
  for (HashElem* each = sqliteHashFirst(&db->aModule); each; each = sqliteHashNext(each))
    visit(argument, "module", ((Module*)sqliteHashData(each))->zName);
}

// Returns a SELECT with the parameters of `sql`, in their order.
static char* select_parameters(const char* sql) {
  sqlite3_str* const text = sqlite3_str_new(NULL);
  sqlite3_str_appendall(text, "SELECT 0 IN (0");
  for (int type = 0, previous = 0; *sql;) {
    const int length = (int)sqlite3GetToken((const unsigned char*)sql, &type);
    // The arguments of a virtual table are plain text.
    if (previous == TK_CREATE && type == TK_VIRTUAL) break;
    if (type == TK_VARIABLE) sqlite3_str_appendf(text, ",%.*s", length, sql);
    if (type != TK_SPACE) previous = type;
    sql += length;
  }
  sqlite3_str_appendall(text, ")");
  return sqlite3_str_finish(text);
}

static int prepare_unguarded(sqlite3* db, const char* sql, unsigned flags,
                             sqlite3_stmt** statement) {
  db->xAuth = NULL;
  int (*const progress)(void*) = db->xProgress;
  db->xProgress = NULL;
  const int code = sqlite3_prepare_v3(db, sql, -1, flags, statement, NULL);
  db->xProgress = progress;
  db->xAuth = deny;
  return code;
}

// The flag is only a hint for the allocator, so it can serve as a mark.
int shim_prepare_local(sqlite3* db, const char* sql, sqlite3_stmt** statement) {
  return prepare_unguarded(db, sql, SQLITE_PREPARE_PERSISTENT, statement);
}

bool shim_is_local(sqlite3_stmt* statement) {
  return (((Vdbe*)statement)->prepFlags & SQLITE_PREPARE_PERSISTENT) != 0;
}

int shim_make_statement(sqlite3* db, const char* sql, bool compiles, sqlite3_stmt** statement) {
  char* const own = sqlite3DbStrDup(db, sql);
  char* const stand_in = compiles ? NULL : select_parameters(sql);
  const int code = own && (compiles || stand_in)
                       ? prepare_unguarded(db, compiles ? sql : stand_in, 0, statement)
                       : shim_report(db, SQLITE_NOMEM, NULL);
  sqlite3_free(stand_in);
  if (code != SQLITE_OK) {
    sqlite3DbFree(db, own);
    return code;
  }
  Vdbe* const program = (Vdbe*)*statement;
  sqlite3DbFree(db, program->zSql);
  program->zSql = own;
  program->nResColumn = 0;
  program->iCurrentTime = 0;
  return SQLITE_OK;
}

void shim_set_kind(sqlite3_stmt* statement, bool is_read_only, int explain) {
  ((Vdbe*)statement)->readOnly = is_read_only;
  ((Vdbe*)statement)->explain = explain;
}

static void drop_row(Vdbe* program) {
  if (!program->pResultRow) return;
  for (int i = 0; i < program->nResColumn; ++i) sqlite3VdbeMemRelease(&program->pResultRow[i]);
  sqlite3_free(program->pResultRow);
  program->pResultRow = NULL;
}

bool shim_set_column_count(sqlite3_stmt* statement, int count) {
  Vdbe* const program = (Vdbe*)statement;
  drop_row(program);
  program->nResColumn = 0;
  if (count == 0) return true;
  sqlite3VdbeSetNumCols(program, count);
  if (!program->aColName) program->nResColumn = program->nResAlloc = 0;
  return program->aColName != NULL;
}

bool shim_set_column(sqlite3_stmt* statement, int column, const char* const texts[5]) {
  static const int kinds[] = {COLNAME_NAME, COLNAME_DECLTYPE, COLNAME_DATABASE, COLNAME_TABLE,
                              COLNAME_COLUMN};
  for (int i = texts[0] ? 0 : 1; i < ArraySize(kinds); ++i)
    if (sqlite3VdbeSetColName((Vdbe*)statement, column, kinds[i], texts[i], SQLITE_TRANSIENT) !=
        SQLITE_OK)
      return false;
  return true;
}

// Only a statement that SQLite steps uses its current time, so the field can serve as a mark.
bool shim_raise_mark(sqlite3_stmt* statement, int level) {
  if (AtomicLoad(&((Vdbe*)statement)->iCurrentTime) >= level) return false;
  AtomicStore(&((Vdbe*)statement)->iCurrentTime, level);
  return true;
}

sqlite3_value* shim_argument(sqlite3_stmt* statement, int index) {
  return &((Vdbe*)statement)->aVar[index];
}

void shim_start(sqlite3_stmt* statement) {
  Vdbe* const program = (Vdbe*)statement;
  sqlite3* const db = program->db;
  program->eVdbeState = VDBE_RUN_STATE;
  ++program->aCounter[SQLITE_STMTSTATUS_RUN];
  if (db->mTrace & (SQLITE_TRACE_PROFILE | SQLITE_TRACE_XPROFILE))
    sqlite3OsCurrentTimeInt64(db->pVfs, &program->startTime);
  if (program->explain) return;
  if (db->mTrace & SQLITE_TRACE_LEGACY) {
    char* const sql = sqlite3_expanded_sql(statement);
    if (sql) db->trace.xLegacy(db->pTraceArg, sql);
    sqlite3_free(sql);
  } else if (db->mTrace & SQLITE_TRACE_STMT) {
    db->trace.xV2(SQLITE_TRACE_STMT, db->pTraceArg, program, program->zSql);
  }
}

void shim_show_row(sqlite3_stmt* statement) {
  sqlite3* const db = ((Vdbe*)statement)->db;
  if (db->mTrace & SQLITE_TRACE_ROW)
    db->trace.xV2(SQLITE_TRACE_ROW, db->pTraceArg, statement, NULL);
}

void shim_halt(sqlite3_stmt* statement) {
  Vdbe* const program = (Vdbe*)statement;
  drop_row(program);
  program->eVdbeState = VDBE_HALT_STATE;
  checkProfileCallback(program->db, program);
}

void shim_rewind(sqlite3_stmt* statement) {
  shim_halt(statement);
  ((Vdbe*)statement)->eVdbeState = VDBE_READY_STATE;
}

void shim_clear_row(sqlite3_stmt* statement) {
  Vdbe* const program = (Vdbe*)statement;
  for (int i = 0; program->pResultRow && i < program->nResColumn; ++i)
    sqlite3VdbeMemSetNull(&program->pResultRow[i]);
}

// A program reaches a cell only through sqlite3_column_value(), which turns a static value into an
// ephemeral one. SQLite then copies the bytes whenever it keeps, binds or changes the value.
int shim_set_cell(sqlite3_stmt* statement, int column, const struct Cell* cell) {
  Vdbe* const program = (Vdbe*)statement;
  if (column >= program->nResColumn) return SQLITE_RANGE;
  if (!program->pResultRow) {
    program->pResultRow = sqlite3MallocZero(sizeof(Mem) * program->nResColumn);
    if (!program->pResultRow) return SQLITE_NOMEM;
    initMemArray(program->pResultRow, program->nResColumn, program->db, MEM_Null);
  }
  Mem* const value = &program->pResultRow[column];
  value->enc = SQLITE_UTF8;
  if (cell->type == SQLITE_INTEGER) sqlite3VdbeMemSetInt64(value, cell->integer);
  if (cell->type == SQLITE_FLOAT) sqlite3VdbeMemSetDouble(value, cell->real);
  if (cell->type != SQLITE_TEXT && cell->type != SQLITE_BLOB) return SQLITE_OK;
  const int code = sqlite3VdbeMemSetStr(value, cell->bytes, cell->size,
                                        cell->type == SQLITE_TEXT ? SQLITE_UTF8 : 0, SQLITE_STATIC);
  if (code == SQLITE_OK) value->flags |= MEM_Term;
  return code;
}
