// The functions of SQLite's API that need a local file or the program's own code. On a connection
// to a cluster they fail, or if they cannot, they make its statements fail.
#include "connection.h"

namespace lockstep::library {

extern "C" {

unsigned char* sqlite3_serialize(sqlite3* db, const char* schema, sqlite3_int64* size,
                                 unsigned flags) {
  if (Connection::of(db) == nullptr) return local_sqlite3_serialize(db, schema, size, flags);
  if (size != nullptr) *size = -1;
  refuse_call(db,
              "a Lockstep cluster cannot be serialized. Copy it into a memory database with "
              "sqlite3_backup_init(), and serialize that");
  return nullptr;
}

int sqlite3_deserialize(sqlite3* db, const char* schema, unsigned char* bytes, sqlite3_int64 size,
                        sqlite3_int64 capacity, unsigned flags) {
  if (Connection::of(db) == nullptr)
    return local_sqlite3_deserialize(db, schema, bytes, size, capacity, flags);
  if ((flags & SQLITE_DESERIALIZE_FREEONCLOSE) != 0) sqlite3_free(bytes);
  return refuse_call(db, kNoRestore);
}

int sqlite3_blob_open(sqlite3* db, const char* schema, const char* table, const char* column,
                      sqlite3_int64 row, int flags, sqlite3_blob** blob) {
  if (Connection::of(db) == nullptr)
    return local_sqlite3_blob_open(db, schema, table, column, row, flags, blob);
  *blob = nullptr;
  return refuse_call(db,
                     "a Lockstep cluster has no incremental access to blobs. Read a part with "
                     "substr(), and write the whole value with UPDATE");
}

int sqlite3session_create(sqlite3* db, const char* schema, sqlite3_session** session) {
  if (Connection::of(db) == nullptr) return local_sqlite3session_create(db, schema, session);
  *session = nullptr;
  return refuse_call(db, "a Lockstep cluster cannot record a session. Use its change feed");
}

int sqlite3_load_extension(sqlite3* db, const char* file, const char* entry, char** message) {
  if (Connection::of(db) == nullptr) return local_sqlite3_load_extension(db, file, entry, message);
  const char* const refusal =
      "a Lockstep cluster cannot run an extension that this program loads. Load it into the nodes "
      "with -extensions-path";
  if (message != nullptr) *message = sqlite3_mprintf("%s", refusal);
  return refuse_call(db, refusal);
}

int sqlite3_file_control(sqlite3* db, const char* schema, int operation, void* argument) {
  if (Connection::of(db) == nullptr)
    return local_sqlite3_file_control(db, schema, operation, argument);
  return SQLITE_NOTFOUND;
}

int sqlite3_autovacuum_pages(sqlite3* db,
                             unsigned (*callback)(void*, const char*, unsigned, unsigned, unsigned),
                             void* argument, void (*destroy)(void*)) {
  if (Connection::of(db) == nullptr)
    return local_sqlite3_autovacuum_pages(db, callback, argument, destroy);
  if (callback != nullptr)
    return refuse_call(
        db, "a Lockstep cluster cannot call this program's autovacuum callback. Use VACUUM");
  if (destroy != nullptr) destroy(argument);
  return SQLITE_OK;
}

int sqlite3_set_authorizer(sqlite3* db,
                           int (*callback)(void*, int, const char*, const char*, const char*,
                                           const char*),
                           void* argument) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr) return local_sqlite3_set_authorizer(db, callback, argument);
  return connection->locked([&] {
    connection->has_authorizer = callback != nullptr;
    return SQLITE_OK;
  });
}

void sqlite3_set_last_insert_rowid(sqlite3* db, sqlite3_int64 rowid) {
  local_sqlite3_set_last_insert_rowid(db, rowid);
  if (Connection* const connection = Connection::of(db)) {
    connection->locked([&] {
      connection->has_set_rowid = rowid != connection->caller().state().counters.last_insert_rowid;
      return SQLITE_OK;
    });
  }
}

}  // extern "C"
}  // namespace lockstep::library
