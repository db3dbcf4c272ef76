// The functions of SQLite's API that report the state of a connection, or interrupt it.
#include <dlfcn.h>

#include <string_view>

#include "connection.h"

namespace lockstep::library {
namespace {

bool is_main_schema(const char* schema) {
  return schema == nullptr || sqlite3_stricmp(schema, "main") == 0;
}

// Perl's driver takes a connection for dead unless its name is a regular file or empty. DBI's
// connect_cached() would then replace the connection silently, in the middle of a transaction.
bool is_perl_driver(const void* caller) {
  Dl_info found{};
  return ::dladdr(caller, &found) != 0 && found.dli_fname != nullptr &&
         std::string_view(found.dli_fname).ends_with("/DBD/SQLite/SQLite.so");
}

}  // namespace

extern "C" {

void sqlite3_interrupt(sqlite3* db) {
  local_sqlite3_interrupt(db);
  if (Connection* const connection = Connection::of(db)) connection->caller().interrupt();
}

int sqlite3_get_autocommit(sqlite3* db) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_get_autocommit(db);
  return connection->caller().in_transaction() ? 0 : 1;
}

int sqlite3_txn_state(sqlite3* db, const char* schema) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr || !is_main_schema(schema)) return local_sqlite3_txn_state(db, schema);
  return connection->locked([&] { return connection->caller().state().access; });
}

sqlite3_filename sqlite3_db_filename(sqlite3* db, const char* schema) {
  const Connection* const connection = Connection::of(db);
  if (connection == nullptr || !is_main_schema(schema) ||
      is_perl_driver(__builtin_return_address(0)))
    return local_sqlite3_db_filename(db, schema);
  return connection->filename();
}

int sqlite3_db_readonly(sqlite3* db, const char* schema) {
  const Connection* const connection = Connection::of(db);
  if (connection == nullptr || !is_main_schema(schema))
    return local_sqlite3_db_readonly(db, schema);
  return connection->is_read_only() ? 1 : 0;
}

}  // extern "C"
}  // namespace lockstep::library
