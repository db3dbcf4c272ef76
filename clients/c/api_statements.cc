// The functions of SQLite's API that prepare, step and end a statement.
#include <cstdint>
#include <string_view>
#include <utility>

#include "connection.h"
#include "options.h"

namespace lockstep::library {
namespace {

int prepare_utf8(Connection& connection, const char* text, int size, Statement::Use use,
                 sqlite3_stmt** handle, const char** tail) {
  *handle = nullptr;
  if (text == nullptr) return SQLITE_MISUSE;
  const std::string_view sql =
      first_statement(text, size < 0 ? SIZE_MAX : static_cast<std::size_t>(size));
  if (tail != nullptr) *tail = text + sql.size();
  return connection.locked([&] { return connection.prepare(sql, use, *handle); });
}

int prepare_utf16(Connection& connection, const void* text, int size, Statement::Use use,
                  sqlite3_stmt** handle, const void** tail) {
  *handle = nullptr;
  if (text == nullptr) return SQLITE_MISUSE;
  const char* const bytes = static_cast<const char*>(text);
  int length = 0;
  while ((size < 0 || length + 1 < size) && (bytes[length] != 0 || bytes[length + 1] != 0))
    length += 2;
  char* const utf8 = shim_to_utf8(text, length);
  if (utf8 == nullptr) return SQLITE_NOMEM;
  const char* rest = nullptr;
  const int code = prepare_utf8(connection, utf8, -1, use, handle, &rest);
  // The tail is counted from the end, because the conversion drops a byte order mark.
  for (; *rest != '\0'; ++rest) {
    const auto byte = static_cast<unsigned char>(*rest);
    if ((byte & 0xc0U) != 0x80U) length -= byte >= 0xf0U ? 4 : 2;
  }
  if (tail != nullptr) *tail = bytes + length;
  sqlite3_free(utf8);
  return code;
}

// Applies the flags of sqlite3_prepare_v3() to the result of a call without them.
int apply_flags(Connection& connection, int code, unsigned flags, sqlite3_stmt** handle) {
  if (code != SQLITE_OK || *handle == nullptr) return code;
#ifdef SQLITE_PREPARE_FROM_DDL
  if ((flags & SQLITE_PREPARE_FROM_DDL) != 0)
    warn_once(
        "a Lockstep cluster ignores SQLITE_PREPARE_FROM_DDL, so the statement can call all of the "
        "server's functions. Do not rely on that flag to restrict untrusted SQL");
#endif
  if ((flags & SQLITE_PREPARE_NO_VTAB) == 0) return code;
  return connection.locked([&] {
    const Verdict checked = refuse_virtual_tables(connection.handle(), sqlite3_sql(*handle));
    if (!checked.is_ok()) sqlite3_finalize(std::exchange(*handle, nullptr));
    return connection.report(checked);
  });
}

}  // namespace

extern "C" {

int sqlite3_prepare(sqlite3* db, const char* sql, int size, sqlite3_stmt** handle,
                    const char** tail) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_prepare(db, sql, size, handle, tail);
  return prepare_utf8(*connection, sql, size, Statement::Use::legacy, handle, tail);
}

int sqlite3_prepare_v2(sqlite3* db, const char* sql, int size, sqlite3_stmt** handle,
                       const char** tail) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_prepare_v2(db, sql, size, handle, tail);
  return prepare_utf8(*connection, sql, size, Statement::Use::prepared, handle, tail);
}

int sqlite3_prepare_v3(sqlite3* db, const char* sql, int size, unsigned flags,
                       sqlite3_stmt** handle, const char** tail) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_prepare_v3(db, sql, size, flags, handle, tail);
  const int code = prepare_utf8(*connection, sql, size, Statement::Use::prepared, handle, tail);
  return apply_flags(*connection, code, flags, handle);
}

int sqlite3_prepare16(sqlite3* db, const void* sql, int size, sqlite3_stmt** handle,
                      const void** tail) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_prepare16(db, sql, size, handle, tail);
  return prepare_utf16(*connection, sql, size, Statement::Use::legacy, handle, tail);
}

int sqlite3_prepare16_v2(sqlite3* db, const void* sql, int size, sqlite3_stmt** handle,
                         const void** tail) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_prepare16_v2(db, sql, size, handle, tail);
  return prepare_utf16(*connection, sql, size, Statement::Use::prepared, handle, tail);
}

int sqlite3_prepare16_v3(sqlite3* db, const void* sql, int size, unsigned flags,
                         sqlite3_stmt** handle, const void** tail) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_prepare16_v3(db, sql, size, flags, handle, tail);
  const int code = prepare_utf16(*connection, sql, size, Statement::Use::prepared, handle, tail);
  return apply_flags(*connection, code, flags, handle);
}

int sqlite3_step(sqlite3_stmt* handle) {
  Connection* const connection = Connection::of(handle);
  if (connection == nullptr) return local_sqlite3_step(handle);
  return connection->locked([&] { return connection->statement(handle).step(); });
}

int sqlite3_reset(sqlite3_stmt* handle) {
  Connection* const connection = Connection::of(handle);
  if (connection == nullptr) return local_sqlite3_reset(handle);
  return connection->locked([&] { return connection->statement(handle).reset(); });
}

int sqlite3_stmt_explain(sqlite3_stmt* handle, int mode) {
  Connection* const connection = Connection::of(handle);
  if (connection == nullptr) return local_sqlite3_stmt_explain(handle, mode);
  return connection->locked([&] { return connection->statement(handle).explain(mode); });
}

int sqlite3_finalize(sqlite3_stmt* handle) {
  Connection* const connection = Connection::of(handle);
  if (connection == nullptr) return local_sqlite3_finalize(handle);
  const int code = connection->locked([&] { return connection->forget(handle); });
  // After sqlite3_close_v2(), this may destroy the connection.
  local_sqlite3_finalize(handle);
  return code;
}

}  // extern "C"
}  // namespace lockstep::library
