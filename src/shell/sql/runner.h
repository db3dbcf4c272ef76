// Runner: statements, one after another. It decides which run on the stream
// (shell/sql/connection.h) and which need rqlite's endpoints (shell/sql/requests.h). A transaction
// that is typed at a terminal is interactive. That of a script is buffered from BEGIN to COMMIT,
// and runs whole or not at all (shell/sql/committer.h).
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>

#include "base/text/internal_tables.h"
#include "base/text/sql_splitter.h"
#include "shell/session/session.h"
#include "shell/sql/connection.h"
#include "shell/sql/script_transaction.h"

namespace lockstep::shell {

class Runner {
 public:
  explicit Runner(Session& session) : session_(session), connection_(session) {}

  // Says on its own what went wrong. Returns whether the statement can have committed a change.
  bool run(const SplitStatement& text);
  // A read of the shell's own, at the level of the settings; at once, in a transaction too.
  void read(const std::string& sql);
  // No more statements come: a transaction that is still open is an error, and forgotten.
  void finish();
  // For a command that writes by itself, and so cannot be a part of a transaction. Errc::invalid:
  // one is open, and will not be committed; or the session has set query_only.
  Status check_outside();
  // For a command that writes to the table past the stream. Errc::invalid: it would miss a TEMP
  // object.
  Status check_no_object_for(const std::string& table);
  // Some that were meant to come will not: an open transaction will not be committed.
  void miss_statements();
  // Prints what waits behind the results of an open transaction, which then come at its end.
  void release_output();
  // Forgets an open transaction.
  void abandon();
  [[nodiscard]] bool in_transaction() const { return transaction_ || connection_.in_transaction(); }
  [[nodiscard]] bool has_objects() const { return connection_.has_objects(); }
  // Call this often while the shell waits for a person.
  void keep_alive() { connection_.keep_alive(); }

 private:
  [[nodiscard]] client::Statement prepared(const std::string& sql) const;
  [[nodiscard]] bool wants_stream(std::span<const client::Statement> statements) const;
  void run_alone(const client::Statement& statement);
  void start(client::Statement statement, std::uint64_t line);
  void keep(client::Statement statement, std::uint64_t line);
  bool follow_savepoints(const client::Statement& statement);
  void spoil(std::string_view why);
  void end(bool commits);
  void commit(const ScriptTransaction& transaction);
  Result<bool> prepare(const ScriptTransaction& transaction);
  void warn_of_earlier_tables(const ScriptTransaction& transaction, const TempObjects& objects);
  Status load_dump(const ScriptTransaction& transaction);
  void stop_if_tables_are_exposed(std::span<const client::Statement> failed);
  void roll_back(const ScriptTransaction& transaction);
  [[nodiscard]] bool keeps_pragmas() const;
  [[nodiscard]] bool is_typed() const {
    return session_.settings.interactive && session_.place.empty();
  }

  Session& session_;
  Connection connection_;
  std::optional<ScriptTransaction> transaction_;
  InternalTables internal_tables_;
  std::set<std::string> reported_tables_;  // See warn_of_earlier_tables().
};

}  // namespace lockstep::shell
