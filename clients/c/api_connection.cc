// The functions of SQLite's API that report or set the state of a connection.
#include <dlfcn.h>

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdio>
#include <string_view>
#include <utility>

#include "connection.h"

namespace lockstep::library {
namespace {

// These are kLimits of src/sql/exec/connection.cc, by category. The protocol has no request for
// them.
constexpr std::array kServerLimits{64 << 20, 64 << 20, 2000,   1000,   500,  250'000'000,
                                   1000,     10,       50'000, 32'766, 1000, 0};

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

const char* pragma_of_option(int option) {
  switch (option) {
    case SQLITE_DBCONFIG_ENABLE_FKEY:
      return "foreign_keys";
    case SQLITE_DBCONFIG_LEGACY_ALTER_TABLE:
      return "legacy_alter_table";
    case SQLITE_DBCONFIG_REVERSE_SCANORDER:
      return "reverse_unordered_selects";
    case SQLITE_DBCONFIG_TRUSTED_SCHEMA:
      return "trusted_schema";
    default:
      return nullptr;
  }
}

int configure_flag(sqlite3* db, int option, int value, int* result) {
  Connection* const connection = Connection::of(db);
  const char* const pragma = pragma_of_option(option);
  if (connection == nullptr || pragma == nullptr)
    return local_sqlite3_db_config(db, option, value, result);
  std::array<char, 64> sql{};
  if (value < 0) {
    std::snprintf(sql.data(), sql.size(), "PRAGMA %s", pragma);
    const auto take = [](void* is_on, int, char** values, char**) {
      if (is_on != nullptr)
        *static_cast<int*>(is_on) = sqlite3_stricmp(values[0], "1") == 0 ? 1 : 0;
      return 0;
    };
    return sqlite3_exec(db, sql.data(), take, result, nullptr);
  }
  return connection->locked([&] {
    Caller& caller = connection->caller();
    // The PRAGMA would be ignored there, unlike the option.
    if (option == SQLITE_DBCONFIG_ENABLE_FKEY && caller.in_transaction())
      return connection->report(SQLITE_ERROR,
                                "a Lockstep cluster cannot turn foreign keys on or off inside a "
                                "transaction. Do that before BEGIN");
    std::snprintf(sql.data(), sql.size(), "PRAGMA %s=%d", pragma, std::min(value, 1));
    const Caller::Ticket ticket = caller.start({client::Statement(sql.data())});
    const int code = connection->report(caller.finish(ticket).verdict);
    if (code == SQLITE_OK && result != nullptr) *result = std::min(value, 1);
    return code;
  });
}

}  // namespace

extern "C" {

int sqlite3_db_config(sqlite3* db, int option, ...) {
  std::va_list arguments;
  va_start(arguments, option);
  int code = SQLITE_ERROR;
  if (option == SQLITE_DBCONFIG_MAINDBNAME) {
    const char* const name = va_arg(arguments, const char*);
    if (Connection::of(db) == nullptr) code = local_sqlite3_db_config(db, option, name);
  } else if (option == SQLITE_DBCONFIG_LOOKASIDE) {
    void* const memory = va_arg(arguments, void*);
    const int size = va_arg(arguments, int);
    code = local_sqlite3_db_config(db, option, memory, size, va_arg(arguments, int));
  } else if (option > SQLITE_DBCONFIG_LOOKASIDE && option <= SQLITE_DBCONFIG_MAX) {
    const int value = va_arg(arguments, int);
    code = configure_flag(db, option, value, va_arg(arguments, int*));
  }
  va_end(arguments);
  return code;
}

int sqlite3_limit(sqlite3* db, int category, int value) {
  if (Connection::of(db) != nullptr && category >= 0 &&
      std::cmp_less(category, kServerLimits.size()))
    value = std::min(value, kServerLimits[static_cast<std::size_t>(category)]);
  return local_sqlite3_limit(db, category, value);
}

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
