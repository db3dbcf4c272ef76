// Runner: statements, one after another, each as a request of its own. A transaction that is typed
// at a terminal is interactive (shell/session/live_transaction.h). That of a script is buffered
// from BEGIN to COMMIT, and goes as one request that is carried out whole or not at all.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/text/internal_tables.h"
#include "shell/session/live_transaction.h"
#include "shell/session/session.h"
#include "shell/util/kind.h"
#include "shell/util/splitter.h"

namespace lockstep::shell {

class Runner {
 public:
  explicit Runner(Session& session) : session_(session) {}

  // Says on its own what went wrong.
  void run(const Statement& statement);
  // A read of the shell's own, at the level of the settings; at once, in a transaction too.
  void read(const std::string& sql);
  // No more statements come: a transaction that is still open is an error, and forgotten.
  void finish();
  // For a command that writes by itself, and so cannot be a part of a transaction. Errc::invalid:
  // one is open, and will not be committed.
  Status check_outside();
  // Some that were meant to come will not: an open transaction will not be committed.
  void miss_statements();
  // Forgets an open transaction.
  void abandon();
  [[nodiscard]] bool in_transaction() const { return transaction_ || live_; }
  // Call this often while the shell waits for a person.
  void keep_alive();
  // As PRAGMA foreign_keys was given last, if it was.
  [[nodiscard]] std::optional<bool> foreign_keys() const { return foreign_keys_; }

 private:
  struct Transaction {
    std::vector<std::string> statements;
    std::vector<std::uint64_t> lines{};  // Where each statement begins in its source.
    std::vector<std::string> places{};   // The same, as Session::place.
    std::size_t bytes = 0;
    bool is_spoilt = false;  // a statement could not be kept
    // Those that are open, if the first of them has begun it: it ends with that one.
    std::vector<std::string> savepoints{};
  };

  void run_alone(const std::string& sql, client::Repeat repeat);
  // Returns false if the node has no interactive transactions.
  bool run_live(const std::string& sql, Kind kind);
  void begin();
  void keep(const Statement& statement, Kind kind);
  void spoil(std::string_view why);
  void commit();
  void commit_as_text(const Transaction& transaction);
  Status commit_as_dump(const Transaction& transaction);
  [[nodiscard]] std::string path(bool transaction, bool only_reads = false) const;

  Session& session_;
  std::optional<Transaction> transaction_;
  std::optional<LiveTransaction> live_;
  InternalTables internal_tables_;
  // Set by PRAGMA foreign_keys; a node forgets it with the request, so it goes along with each
  // write.
  std::optional<bool> foreign_keys_;
};

}  // namespace lockstep::shell
