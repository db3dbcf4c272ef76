// The shell's one stream. It finds out whether the nodes have streams, runs statements and buffered
// transactions, and prints their results and errors.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/stream/stream.h"
#include "shell/session/session.h"
#include "shell/sql/script_transaction.h"

namespace lockstep::shell {

class Connection {
 public:
  explicit Connection(Session& session) : session_(session) {}

  // These return false if nothing has happened, and rqlite's endpoints should run the SQL instead.
  bool run(const client::Statement& statement);
  bool run(const ScriptTransaction& transaction, bool commits);
  // Begins a transaction whose statements run at once.
  bool begin_typed(const client::Statement& statement);

  // Makes a PRAGMA last that has not run on the stream.
  void remember(const client::Statement& setting);
  void rollback();
  // Call this often while the shell waits for a person.
  void keep_alive();

  [[nodiscard]] bool in_transaction() const;
  [[nodiscard]] bool has_objects() const { return stream_ && stream_->has_objects(); }
  // Whether the name is that of a TEMP table or view, or of a table with a TEMP trigger.
  Result<bool> has_object_for(const std::string& table);

 private:
  // A transaction's results are held until its outcome is known. Most have only a count.
  struct HeldResult {
    std::int64_t changes = 0;
    std::unique_ptr<client::StatementResult> with_rows;
  };

  Result<StreamSupport> open();
  Result<StreamSupport> probe();
  Status follow_foreign_keys(std::span<const client::Statement> statements);
  [[nodiscard]] client::CallOptions call_options() const;
  bool run_now(const client::Statement& statement);
  client::Outcome attempt(const ScriptTransaction& transaction, bool commits,
                          std::vector<HeldResult>& results);
  bool gives_way(const client::Outcome& outcome, std::span<const client::Statement> statements);
  std::string explain(const client::Outcome& outcome);
  bool report(const Error& error);

  Session& session_;
  std::optional<client::Cluster> cluster_;
  std::optional<client::Stream> stream_;
  std::chrono::steady_clock::time_point last_request_;
  bool was_unavailable_ = false;
};

}  // namespace lockstep::shell
