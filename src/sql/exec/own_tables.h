// Tables of the node's own in the users' database, and what those who write them have in common.
// SQLite keeps their names from users' statements, and the authorizer their rows; anybody may read
// them. A file from elsewhere may have them as they are made here, or not at all.
#pragma once

#include <sqlite3.h>

#include "base/check.h"
#include "sql/exec/counters.h"

namespace lockstep::sql {

// Answers to requests with a key (sql/idempotency/keyed_answers.h).
inline constexpr char kKeysTable[] = "sqlite_lockstep_keys";
// `id` counts them. The first ones had an index of the hashes, too.
inline constexpr char kCreateKeys[] =
    "CREATE TABLE sqlite_lockstep_keys(id INTEGER PRIMARY KEY,hash INTEGER,key BLOB,"
    "request INTEGER,stamp INTEGER,entry INTEGER,answer BLOB)";
inline constexpr char kCreateKeysIndexed[] =
    "CREATE TABLE sqlite_lockstep_keys(id INTEGER PRIMARY KEY,hash INTEGER,key BLOB,"
    "request INTEGER,stamp INTEGER,entry INTEGER,answer BLOB,UNIQUE(hash,id))";
inline constexpr char kInsertKey[] =
    "INSERT INTO sqlite_lockstep_keys(hash,key,request,stamp,entry,answer) VALUES(?,?,?,?,?,?)";
// Captured changes (sql/changes/change_log.h).
inline constexpr char kChangesTable[] = "sqlite_lockstep_changes";
inline constexpr char kCreateChanges[] =
    "CREATE TABLE sqlite_lockstep_changes(id INTEGER PRIMARY KEY,entry INTEGER,stamp INTEGER,"
    "position INTEGER,more INTEGER,events BLOB)";
inline constexpr char kInsertChanges[] =
    "REPLACE INTO main.sqlite_lockstep_changes VALUES(?,?,?,?,?,?)";
// Release 0.1.0 kept the chunks of an upload here. Its files may still have the table.
inline constexpr char kPiecesTable[] = "sqlite_lockstep_load";
inline constexpr char kCreatePieces[] =
    "CREATE TABLE sqlite_lockstep_load(at INTEGER PRIMARY KEY,load TEXT,bytes INTEGER,stamp "
    "INTEGER,packed BLOB)";

inline bool has_table(sqlite3* db, const char* name) {
  return sqlite3_table_column_metadata(db, "main", name, nullptr, nullptr, nullptr, nullptr,
                                       nullptr, nullptr) == SQLITE_OK;
}

// For a scope in which the connection may make a table with a name of SQLite's own.
struct ReservedNames {
  explicit ReservedNames(sqlite3* handle) : db(handle) { allow(1); }
  ~ReservedNames() { allow(0); }
  ReservedNames(const ReservedNames&) = delete;
  ReservedNames& operator=(const ReservedNames&) = delete;
  void allow(int on) const {
    CHECK(sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1 - on, nullptr) == SQLITE_OK);
    CHECK(sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, on, nullptr) == SQLITE_OK);
  }
  sqlite3* db;
};

// last_insert_rowid() and changes() are the clients'.
struct CountersKept {
  explicit CountersKept(sqlite3* handle) : db(handle), before(counters_of(handle)) {}
  ~CountersKept() { set_counters(db, before); }
  CountersKept(const CountersKept&) = delete;
  CountersKept& operator=(const CountersKept&) = delete;
  sqlite3* db;
  CounterState before;
};

}  // namespace lockstep::sql
