// The shell's one stream. It finds out whether the nodes have streams, runs statements and buffered
// transactions, and prints their results and errors. It also keeps the state that requests beside
// the stream must continue.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "client/stream/stream.h"
#include "shell/session/session.h"
#include "shell/sql/counters.h"
#include "shell/sql/script_transaction.h"
#include "shell/sql/stream_transaction.h"
#include "shell/sql/temp_names.h"

namespace lockstep::shell {

class Connection {
 public:
  explicit Connection(Session& session) : session_(session) {}

  // Unless a transaction is `done`, nothing has happened, and rqlite's endpoints should run it.
  enum class Ran : std::uint8_t { done, met_limit, lacks_fixed_time };

  // Returns false if nothing has happened, and rqlite's endpoints should run the SQL instead.
  bool run(const client::Statement& statement);
  // Precondition: prepare() has returned true for its statements.
  Ran run(const ScriptTransaction& transaction, StreamTransaction::Plan plan);
  // Returns whether the nodes can run the statements of a transaction on a stream.
  Result<bool> prepare(std::span<const client::Statement> statements);
  // Begins a transaction whose statements run at once.
  bool begin_typed(const client::Statement& statement);

  // Makes a PRAGMA last that has not run on the stream.
  void remember(const client::Statement& setting);
  // Does that for the PRAGMAs among the statements of a transaction.
  void remember(std::span<const client::Statement> statements);
  void rollback();
  // Call this often while the shell waits for a person.
  void keep_alive();

  [[nodiscard]] bool in_transaction() const;
  [[nodiscard]] bool has_objects() const { return stream_ && stream_->has_objects(); }
  // Whether the name is that of a TEMP table or view, or of a table with a TEMP trigger.
  Result<bool> has_object_for(const std::string& table);
  Result<TempObjects> temp_objects();

  // The rest is for a write beside the stream, after prepare() or a run() that has returned false.
  [[nodiscard]] bool enforces_foreign_keys() const;
  // A PRAGMA has made the session differ from the cluster's setting.
  [[nodiscard]] bool has_own_foreign_keys() const;
  // Returns an empty request with a key, which goes to the stream's cluster.
  Session::Batch keyed_batch(bool is_transaction, OnProxyLimit on_proxy_limit);
  // It is false while a write whose outcome is unknown may have been the last to insert a row.
  [[nodiscard]] bool knows_counters() const { return knows_counters_; }
  // What a request must write before the statements, so that they see the session's counters.
  [[nodiscard]] CounterWrite counters_for(std::span<const client::Statement> statements) const;
  // A request has run `set` and the statements, after which it had the counters `after`.
  void note_request(const std::optional<client::Counters>& after, const CounterWrite& set,
                    std::span<const client::Statement> statements);
  void note_failed_request(const Error& error);

 private:
  Result<StreamSupport> open();
  Result<StreamSupport> probe();
  Result<bool> cluster_foreign_keys();
  Status set_up(std::span<const client::Statement> statements);
  Status follow_foreign_keys(std::span<const client::Statement> statements);
  Status restore_counters(std::span<const client::Statement> statements);
  void follow_counters(const client::Counters& before, std::span<const client::Statement> run);
  void renew_stream();
  [[nodiscard]] client::CallOptions call_options() const;
  bool run_now(const client::Statement& statement);
  void note_objects(std::span<const client::Statement> run);
  bool gives_way(client::Outcome& outcome, std::span<const client::Statement> statements);
  std::string explain(const client::Outcome& outcome);
  bool report(const Error& error);

  Session& session_;
  std::optional<client::Cluster> cluster_;
  std::optional<client::Stream> stream_;
  std::chrono::steady_clock::time_point last_request_;
  bool was_unavailable_ = false;
  bool objects_name_time_ = false;  // A TEMP object or an attached database may read the time.
  std::optional<bool> cluster_foreign_keys_;  // The setting, as it was at the first write.
  // Those of the session. The stream's differ after a write beside it, until they are needed.
  client::Counters counters_;
  bool knows_counters_ = true;
};

}  // namespace lockstep::shell
