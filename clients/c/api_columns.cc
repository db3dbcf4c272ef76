// The functions of SQLite's API that describe the columns of a statement. SQLite's own code serves
// them, once the statement knows that the program relies on its description
// (client/stream/prepared_text.h).
#include "connection.h"

namespace lockstep::library {
namespace {

using client::ColumnUse;

// Some drivers ask again for each row, so only the first call of each kind takes the lock.
sqlite3_stmt* with_use(sqlite3_stmt* handle, ColumnUse use) {
  Connection* const connection = Connection::of(handle);
  if (connection != nullptr && shim_raise_mark(handle, use == ColumnUse::types ? 2 : 1)) {
    connection->locked([&] {
      connection->statement(handle).note_column_use(use);
      return SQLITE_OK;
    });
  }
  return handle;
}

}  // namespace

extern "C" {

int sqlite3_column_count(sqlite3_stmt* handle) {
  return local_sqlite3_column_count(with_use(handle, ColumnUse::names));
}

const char* sqlite3_column_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_name(with_use(handle, ColumnUse::names), column);
}

const void* sqlite3_column_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_name16(with_use(handle, ColumnUse::names), column);
}

const char* sqlite3_column_decltype(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_decltype(with_use(handle, ColumnUse::types), column);
}

const void* sqlite3_column_decltype16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_decltype16(with_use(handle, ColumnUse::types), column);
}

const char* sqlite3_column_database_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_database_name(with_use(handle, ColumnUse::types), column);
}

const void* sqlite3_column_database_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_database_name16(with_use(handle, ColumnUse::types), column);
}

const char* sqlite3_column_table_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_table_name(with_use(handle, ColumnUse::types), column);
}

const void* sqlite3_column_table_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_table_name16(with_use(handle, ColumnUse::types), column);
}

const char* sqlite3_column_origin_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_origin_name(with_use(handle, ColumnUse::types), column);
}

const void* sqlite3_column_origin_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_origin_name16(with_use(handle, ColumnUse::types), column);
}

}  // extern "C"
}  // namespace lockstep::library
