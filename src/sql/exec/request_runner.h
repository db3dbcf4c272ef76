// Runs the statements of one write request on the executor's connection, by rqlite's rules.
//
// A request normally runs in autocommit mode, exactly as on a plain SQLite connection. To save a
// commit each, requests that only insert, update and delete rows may instead share an open
// transaction. If that could make a difference, as it does for every statement that fails while it
// runs, the caller is told to run the request again alone.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "sql/exec/connection.h"
#include "sql/exec/statement.h"
#include "sql/exec/vector_guard.h"
#include "sql/generated_key.h"
#include "sql/result.h"
#include "sql/stream.h"
#include "wire/command.h"

namespace lockstep::sql {

class OvertakenTables;
class RowChanges;
class TableVersions;

// Is told of each statement of a client. A failure is the runner's.
class StatementObserver {
 public:
  virtual ~StatementObserver() = default;
  virtual Status before_statement(const Statement& statement) = 0;
  // The statement has ended, successfully or not.
  virtual Status after_statement() = 0;
  // The schema may have changed.
  virtual void forget_schema() = 0;
};

// A failure means that the connection must be closed and its unsealed pages dropped.
class RequestRunner {
 public:
  // `connection`, `share` and `observer`, which may be null, outlive it.
  RequestRunner(Connection& connection, const RequestLimits& limits,
                StatementObserver* observer = nullptr);
  ~RequestRunner();
  RequestRunner(const RequestRunner&) = delete;
  RequestRunner& operator=(const RequestRunner&) = delete;

  Result<bool> can_share(const wire::Command& command, bool foreign_keys);
  // Precondition: can_share(), and a transaction is open. Returns nullopt if the caller must roll
  // that transaction back, if it is still open, and call run_alone() instead.
  Result<std::optional<CommandResult>> run_shared(const wire::Command& command);
  // Precondition: no transaction is open. None is afterwards.
  Result<CommandResult> run_alone(const wire::Command& command);
  // The same for a script, which has one result: that of its last or first failed statement.
  // `next` returns its statements in order, and "" at the end.
  using NextSqlFn = std::function<Result<std::string_view>()>;
  Result<CommandResult> run_alone(const wire::Command& command, const NextSqlFn& next);
  struct StreamMode {
    bool only_describes = false;
    bool is_read_only = false;
    bool has_quoting_pragmas = false;
    bool has_failure_digests = false;  // See StreamWork.
    // For a statement that is repeated: the rowids of its earlier run
    // (sql/stream/generated_keys.h).
    std::span<const GeneratedKey> keys = {};
    // A concurrent transaction has both, and a trace.
    RowChanges* changes = nullptr;
    OvertakenTables* overtaken = nullptr;
    // If not null, it is overwritten with the trace of this run. `keys` must not refer to it.
    StatementTrace* trace = nullptr;
    bool is_shared = false;  // The open transaction is a batch's, and not the stream's.
  };
  // Runs a statement of a stream (sql/stream.h), which may begin or end a transaction.
  Result<StatementOutcome> run_for_stream(const wire::Command& command, StreamMode mode,
                                          StreamState& state);
  // After run_for_stream() in a shared transaction: whether the caller must roll that transaction
  // back, if it is still open, and run the statement again alone.
  [[nodiscard]] bool needs_alone() const { return needs_alone_ || !connection_.in_transaction(); }
  // From now on every statement generates rowids above these, which are sorted by table. Null means
  // none. `highest` must stay valid until the next call.
  void reserve_keys(const GeneratedKeys* highest) { reserved_keys_ = highest; }
  // From now on `versions`, which must outlive this object, learns what each statement writes.
  void keep_versions(TableVersions& versions) { versions_ = &versions; }
  // Whether the stream's statement is a query whose tables have not changed after `index`. It is
  // only prepared. Precondition: keep_versions().
  Result<bool> is_unchanged_since(const wire::Command& command, LogIndex index);
  // Whether anything may have been rolled back since the last call.
  bool take_rolled_back() { return std::exchange(rolled_back_, false); }
  // Whether a user's table mentions the table of idempotency keys or of changes.
  Result<bool> schema_names_keys();
  // The caller has changed the schema.
  void forget_schema();
  // The transaction may have been rolled back. Prepared statements are kept unless it could have
  // changed the schema.
  void forget_undone_schema();
  // Whether the schema may have changed since the last call.
  bool take_changed_schema() { return std::exchange(changed_schema_, false); }

 private:
  struct SchemaFacts {
    // For these, SQLite does work at commit time, and not after each statement.
    bool virtual_tables = false;
    bool deferred_constraints = false;
    bool names_keys = false;
  };

  Result<SchemaFacts> schema_facts();
  void begin_request(const wire::Command& command, std::int64_t earlier_changes = 0);
  [[nodiscard]] bool is_timeout(int code) const;
  Result<CommandResult> run_texts(const wire::Command& command);
  Result<CommandResult> run_script(const wire::Command& command, const NextSqlFn& next);
  Result<StatementResult> run_text(const wire::Command& command, const wire::Statement& text,
                                   StatementCache* cache);
  Result<StatementResult> run_statement(const wire::Command& command, Statement statement);
  Result<StatementOutcome> run_single(const wire::Command& command, StreamState& state);
  void update_schema_after(std::string_view word, bool has_failed);
  int first_step(Statement& statement);
  int step(Statement& statement, std::optional<Rows>& rows, std::string& error);
  Status undo(Statement& statement, bool has_savepoint);
  Result<CommandResult> end_transaction(const wire::Command& command, CommandResult result);

  Connection& connection_;
  const RequestLimits limits_;
  StatementObserver* const observer_;
  StatementCache cache_;
  VectorGuard vector_guard_{connection_};
  std::optional<SchemaFacts> schema_facts_;  // nullopt: not known.
  bool rolled_back_ = false;
  bool changed_schema_ = false;
  bool has_uncommitted_schema_ = false;  // The open transaction may have changed the schema.
  const GeneratedKeys* reserved_keys_ = nullptr;
  TableVersions* versions_ = nullptr;
  // Of the running request.
  StreamMode stream_mode_;
  bool is_shared_ = false;
  bool is_for_stream_ = false;
  bool needs_alone_ = false;
  std::size_t result_bytes_ = 0;
};

// The size of a result's column names or error text, which a short statement can make large.
std::size_t bytes_of_texts(const StatementResult& result);

// The request-level error of a command none of whose statements is run; nullopt if it may run.
std::optional<std::string> refused_whole(const wire::Command& command);

}  // namespace lockstep::sql
