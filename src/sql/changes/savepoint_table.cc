#include "sql/changes/savepoint_table.h"

#include <sqlite3.h>

#include "sql/changes/change_buffer.h"

namespace lockstep::sql {
namespace {

struct SavepointTable : sqlite3_vtab {
  ChangeBuffer* buffer = nullptr;
  sqlite3_vtab_cursor cursor = {};  // It has no state, so all scans share it.
};

SavepointTable& table_of(sqlite3_vtab* table) {
  return *static_cast<SavepointTable*>(table);
}

int connect_savepoint_table(sqlite3* db, void* buffer, int /*count*/, const char* const* /*words*/,
                            sqlite3_vtab** out, char** /*error*/) {
  const int code = sqlite3_declare_vtab(db, "CREATE TABLE x(unused)");
  if (code == SQLITE_OK) *out = new SavepointTable{{}, static_cast<ChangeBuffer*>(buffer)};
  return code;
}

constexpr sqlite3_module savepoint_module() {
  sqlite3_module module = {};
  module.iVersion = 2;
  module.xConnect = connect_savepoint_table;
  module.xDisconnect = [](sqlite3_vtab* table) {
    delete &table_of(table);
    return SQLITE_OK;
  };
  module.xBestIndex = [](sqlite3_vtab*, sqlite3_index_info*) { return SQLITE_OK; };
  module.xOpen = [](sqlite3_vtab* table, sqlite3_vtab_cursor** cursor) {
    *cursor = &table_of(table).cursor;
    return SQLITE_OK;
  };
  module.xClose = module.xNext = [](sqlite3_vtab_cursor*) { return SQLITE_OK; };
  module.xFilter = [](sqlite3_vtab_cursor*, int, const char*, int, sqlite3_value**) {
    return SQLITE_OK;
  };
  module.xEof = [](sqlite3_vtab_cursor*) { return 1; };
  module.xColumn = [](sqlite3_vtab_cursor*, sqlite3_context*, int) { return SQLITE_MISUSE; };
  module.xRowid = [](sqlite3_vtab_cursor*, sqlite3_int64*) { return SQLITE_MISUSE; };
  module.xUpdate = [](sqlite3_vtab*, int, sqlite3_value**, sqlite3_int64*) {
    return SQLITE_READONLY;
  };
  module.xBegin = [](sqlite3_vtab* table) {
    table_of(table).buffer->begin_tracking();
    return SQLITE_OK;
  };
  module.xCommit = [](sqlite3_vtab* table) {
    table_of(table).buffer->commit();
    return SQLITE_OK;
  };
  module.xRollback = [](sqlite3_vtab* table) {
    table_of(table).buffer->roll_back();
    return SQLITE_OK;
  };
  module.xSavepoint = [](sqlite3_vtab* table, int savepoint) {
    table_of(table).buffer->save(savepoint);
    return SQLITE_OK;
  };
  module.xRollbackTo = [](sqlite3_vtab* table, int savepoint) {
    table_of(table).buffer->roll_back_to(savepoint);
    return SQLITE_OK;
  };
  return module;
}

constexpr sqlite3_module kSavepointModule = savepoint_module();

}  // namespace

int add_savepoint_table(sqlite3* db, ChangeBuffer& buffer) {
  return sqlite3_create_module(db, "sqlite_lockstep_savepoints", &kSavepointModule, &buffer);
}

}  // namespace lockstep::sql
