// The functions of SQLite's API that describe the columns of a statement. SQLite's own code serves
// them. They cannot report an error, so they send no request, and only mark the statement as one
// whose description the program relies on (client/stream/prepared_text.h).
#include "connection.h"

namespace lockstep::library {
namespace {

sqlite3_stmt* with_column_use(sqlite3_stmt* handle) {
  if (Connection::of(handle) != nullptr) shim_note_column_use(handle);
  return handle;
}

}  // namespace

extern "C" {

int sqlite3_column_count(sqlite3_stmt* handle) {
  return local_sqlite3_column_count(with_column_use(handle));
}

const char* sqlite3_column_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_name(with_column_use(handle), column);
}

const void* sqlite3_column_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_name16(with_column_use(handle), column);
}

const char* sqlite3_column_decltype(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_decltype(with_column_use(handle), column);
}

const void* sqlite3_column_decltype16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_decltype16(with_column_use(handle), column);
}

const char* sqlite3_column_database_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_database_name(with_column_use(handle), column);
}

const void* sqlite3_column_database_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_database_name16(with_column_use(handle), column);
}

const char* sqlite3_column_table_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_table_name(with_column_use(handle), column);
}

const void* sqlite3_column_table_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_table_name16(with_column_use(handle), column);
}

const char* sqlite3_column_origin_name(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_origin_name(with_column_use(handle), column);
}

const void* sqlite3_column_origin_name16(sqlite3_stmt* handle, int column) {
  return local_sqlite3_column_origin_name16(with_column_use(handle), column);
}

}  // extern "C"
}  // namespace lockstep::library
