// A reading connection: sees committed transactions only, takes no lock that the writer waits for,
// and may not write a byte.
#pragma once

#include <memory>

#include "sql/backup/origin.h"
#include "sql/exec/connection.h"
#include "sql/exec/statement.h"
#include "sql/limits/read_share.h"
#include "sql/util/lane_locks.h"

namespace lockstep::sql {

class ConnectionReader final : public Reader {
 public:
  // `files` outlives it.
  static Result<std::unique_ptr<ConnectionReader>> open(DatabaseFiles& files,
                                                        const DatabaseOptions& options);
  using Reader::query;
  Result<CommandResult> query(std::string_view command, const Asker& asker) override;
  void begin_row() override { in_row_ = true; }
  Status end_row() override;
  Result<bool> is_read_only(std::string_view command, const Asker& asker) override;
  void interrupt() override { interruption_.ask(); }
  bool put_off() override { return interruption_.put_off(); }
  void retire() override { interruption_.ask_for_good(); }
  void tell_time(TimePoint now) override { interruption_.tell_time(now); }

  // For tests that hold a snapshot open across the writer's work.
  [[nodiscard]] Connection& connection() { return *connection_; }

 private:
  ConnectionReader(std::unique_ptr<Connection> connection, const DatabaseOptions& options)
      : options_(options),
        connection_(std::move(connection)),
        memory_(options.memory),
        part_bytes_(options.part_bytes),
        whole_bytes_(options.whole_bytes) {
    watch_connection();
  }
  void watch_connection() {
    connection_->budget().watch(&interruption_);
    connection_->meter().watch(&interruption_);
  }
  // What the query under way has found, and not given to its stream yet.
  struct Found {
    const Asker& asker;
    ReadShare share;
    CommandResult result{};
    std::uint64_t bytes = 0;       // in it
    std::uint64_t given = 0;       // before
    std::uint64_t of_columns = 0;  // of the last statement
    bool sends = false;
    bool tried_to_write = false;
    bool ended = false;        // the stream wants no more
    Origin origin = {};        // For a backup.
    RowsHash given_rows = {};  // For a statement on a snapshot.
  };
  Result<CommandResult> run(std::string_view command, const Asker& asker);
  void limit(Duration timeout, const Asker& asker);
  Status end_transaction();
  Status restore_settings();
  Status read_statements(const wire::Command& command, Found& found);
  Result<StatementResult> read_text(const wire::Statement& text, Found& found);
  bool covers_columns(const Rows& rows, Found& found);
  Result<StatementResult> read_rows(Statement& statement, Found& found);
  // The pieces of a backup, each a row of one column.
  Result<StatementResult> back_up(const wire::Statement& form, Found& found);
  Status count(std::uint64_t bytes, Rows* rows, Found& found);
  Status give(Rows* rows, Found& found);
  Result<StatementResult> failed_read(int code, Found& found);
  bool must_end(const Asker& asker);
  bool text_is_read_only(std::string_view sql);
  // reader_stream.cc
  Result<CommandResult> run_for_stream(const wire::Command& command, const Asker& asker);
  Status renew_connection();
  Result<CommandResult> unless_fatal(Error error);
  Status use_settings_of(const StreamState& state);
  Status enter_stream(const wire::Command& command, StreamRead& read);
  Result<CommandResult> read_for_stream(const wire::Command& command, const Asker& asker,
                                        StatementCache& cache);
  Result<StatementOutcome> read_single(const wire::Statement& text, StatementCache& cache,
                                       Found& found);

  const DatabaseOptions options_;
  Interruption interruption_;
  std::unique_ptr<Connection> connection_;
  StatementCache cache_;
  const std::shared_ptr<MemoryBudget> memory_;
  const std::uint64_t part_bytes_;
  const std::uint64_t whole_bytes_;
  bool in_row_ = false;
};

}  // namespace lockstep::sql
