// What the library keeps for a sqlite3 handle that leads to a cluster. The handle owns it.
#pragma once

#include <exception>
#include <map>
#include <memory>
#include <new>
#include <set>
#include <string>
#include <string_view>

#include "caller.h"
#include "handles.h"
#include "statement.h"

namespace lockstep::library {

inline constexpr char kNoRestore[] =
    "a Lockstep cluster cannot be replaced through SQLite's API. Use .restore in the shell "
    "`lockstep`, or POST /db/load";

// Sets the error of a connection, which may be local, and returns the code for the program.
int refuse_call(sqlite3* db, const char* message, int code = SQLITE_ERROR);

class Connection {
 public:
  // Makes a new in-memory connection lead to `database`, which the program has opened as `path`.
  static void attach(sqlite3* db, Database& database, const char* path, bool is_read_only);
  // These return null for a null handle, and for one that SQLite itself serves.
  static Connection* of(sqlite3* db) { return static_cast<Connection*>(shim_owner(db)); }
  static Connection* of(sqlite3_stmt* statement) {
    Connection* const connection = of(sqlite3_db_handle(statement));
    return connection != nullptr && !shim_is_local(statement) ? connection : nullptr;
  }
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Runs the body of an API function under the connection's mutex, and lets no exception out. The
  // functions below that are not const need this. It has no guard object, because of longjmp().
  template <class Body>
  int locked(Body body) {
    caller_.enter();
    int code = SQLITE_OK;
    try {
      code = body();
    } catch (const std::bad_alloc&) {
      code = report(SQLITE_NOMEM);
    } catch (const std::exception& error) {
      code = report(SQLITE_ERROR, error.what());
    }
    caller_.leave();
    return code;
  }
  // These set the connection's error, and return the code for the program.
  int report(int code, const char* message = nullptr) { return shim_report(db_, code, message); }
  int report(const Verdict& verdict);

  // `sql` is one statement. `handle` stays null if it is blank or wrong.
  int prepare(std::string_view sql, Statement::Use use, sqlite3_stmt*& handle);
  Statement& statement(sqlite3_stmt* handle) { return *statements_.at(handle); }
  // Resets the statement, and leaves only its handle, for SQLite to finalize.
  int forget(sqlite3_stmt* handle);

  // Returns why the statement may not run now, for example because the program has set a hook.
  Verdict obstacle(const client::Statement& statement);
  // Adds what the session must know about the program: its names, its time zone and its options.
  Request request_for(client::Statement statement);
  void call_rollback_hook();
  // As in SQLite, an interrupt lasts until no statement is running.
  void clear_interrupt_if_idle();
  // Returns a copy that lasts as long as the connection, or null for null.
  const char* keep(const char* text);

  [[nodiscard]] sqlite3* handle() const { return db_; }
  [[nodiscard]] Database& database() { return database_; }
  [[nodiscard]] Caller& caller() { return caller_; }
  [[nodiscard]] sqlite3_filename filename() const { return filename_.get(); }
  [[nodiscard]] bool is_read_only() const { return is_read_only_; }

  int running_statements = 0;
  bool has_authorizer = false;
  bool has_set_rowid = false;
  bool has_parser_limit = false;  // The program has lowered a limit that SQLite's parser checks.

 private:
  Connection(sqlite3* db, Database& database, const char* path, bool is_read_only);
  int make_statement(std::string_view sql, Statement::Use use, const Response* description,
                     sqlite3_stmt*& handle);

  sqlite3* const db_;
  Database& database_;
  const bool is_read_only_;
  const std::unique_ptr<const char, void (*)(sqlite3_filename)> filename_;
  Caller caller_;
  std::map<sqlite3_stmt*, std::unique_ptr<Statement>> statements_;
  std::set<std::string> kept_texts_;
};

}  // namespace lockstep::library
