#include "tests/sql/support/sync_module.h"

#include <sqlite3.h>

#include <cstring>

#include "base/check.h"
#include "sql/exec/connection.h"

namespace lockstep::sql {
namespace {

struct Table {
  sqlite3_vtab base{};
  bool is_bad = false;
};

int connect(sqlite3* db, void*, int, const char* const*, sqlite3_vtab** out, char**) {
  *out = &(new Table)->base;
  return sqlite3_declare_vtab(db, "CREATE TABLE x(v)");
}
Table& table_of(sqlite3_vtab* base) {
  return *reinterpret_cast<Table*>(base);
}
int disconnect(sqlite3_vtab* base) {
  delete &table_of(base);
  return SQLITE_OK;
}
int best_index(sqlite3_vtab*, sqlite3_index_info*) {
  return SQLITE_OK;
}
int open(sqlite3_vtab*, sqlite3_vtab_cursor** out) {
  *out = new sqlite3_vtab_cursor{};
  return SQLITE_OK;
}
int close(sqlite3_vtab_cursor* cursor) {
  delete cursor;
  return SQLITE_OK;
}
int filter(sqlite3_vtab_cursor*, int, const char*, int, sqlite3_value**) {
  return SQLITE_OK;
}
int next(sqlite3_vtab_cursor*) {
  return SQLITE_OK;
}
int eof(sqlite3_vtab_cursor*) {
  return 1;
}
int column(sqlite3_vtab_cursor*, sqlite3_context*, int) {
  return SQLITE_OK;
}
int rowid(sqlite3_vtab_cursor*, sqlite3_int64* out) {
  *out = 0;
  return SQLITE_OK;
}
int update(sqlite3_vtab* base, int count, sqlite3_value** values, sqlite3_int64* out) {
  if (count > 2) {
    const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(values[2]));
    if (text != nullptr && std::strcmp(text, "bad") == 0) table_of(base).is_bad = true;
  }
  *out = 1;
  return SQLITE_OK;
}
int begin(sqlite3_vtab* base) {
  table_of(base).is_bad = false;
  return SQLITE_OK;
}
int sync(sqlite3_vtab* base) {
  return table_of(base).is_bad ? SQLITE_CORRUPT_VTAB : SQLITE_OK;
}
int end(sqlite3_vtab*) {
  return SQLITE_OK;
}

sqlite3_module module_of_scope() {
  sqlite3_module module{};
  module.xCreate = &connect;
  module.xConnect = &connect;
  module.xBestIndex = &best_index;
  module.xDisconnect = &disconnect;
  module.xDestroy = &disconnect;
  module.xOpen = &open;
  module.xClose = &close;
  module.xFilter = &filter;
  module.xNext = &next;
  module.xEof = &eof;
  module.xColumn = &column;
  module.xRowid = &rowid;
  module.xUpdate = &update;
  module.xBegin = &begin;
  module.xSync = &sync;
  module.xCommit = &end;
  module.xRollback = &end;
  return module;
}

int install(sqlite3* db, char**, const sqlite3_api_routines*) {
  static const sqlite3_module module = module_of_scope();
  return sqlite3_create_module_v2(db, "fts3tokenize", &module, nullptr, nullptr);
}

auto entry_point() {
  return reinterpret_cast<void (*)()>(&install);
}

}  // namespace

SyncModule::SyncModule() {
  initialise_sqlite();  // Not by the way.
  CHECK(sqlite3_auto_extension(entry_point()) == SQLITE_OK);
}

SyncModule::~SyncModule() {
  sqlite3_cancel_auto_extension(entry_point());
}

}  // namespace lockstep::sql
