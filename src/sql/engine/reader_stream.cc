// How a reader runs a statement of a stream (sql/stream.h). A statement of a transaction borrows
// the reader's worker and limits, but runs on the connection of the transaction's snapshot.
#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "sql/engine/reader.h"
#include "sql/exec/own_tables.h"
#include "sql/extensions.h"
#include "sql/stream/stream_statement.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// Hundreds of snapshots may be open, so each has a small page cache.
constexpr int kSnapshotCachePages = 128;
// It always returns a row, and its cost does not grow with the schema.
constexpr char kReadSchema[] = "SELECT max(rowid) FROM sqlite_schema";

// SQLite ignores this PRAGMA while any statement is active, as the anchor of a snapshot always is.
bool replaces_like(std::string_view sql) {
  return begins_with_word(sql, "pragma") && to_lower(sql).contains("case_sensitive_like");
}

}  // namespace

struct ReadSnapshot::Parts {
  Parts() = default;
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;
  ~Parts() { sqlite3_finalize(anchor); }

  std::unique_ptr<Connection> connection;  // Null until the first read.
  StatementCache cache;
  // This statement stays active while the snapshot is open. A read may fail for lack of
  // memory, after which SQLite rolls back but keeps the view of an active statement.
  sqlite3_stmt* anchor = nullptr;

  [[nodiscard]] bool is_open() const { return sqlite3_stmt_busy(anchor) != 0; }
};

ReadSnapshot::ReadSnapshot() : parts_(std::make_unique<Parts>()) {}
ReadSnapshot::~ReadSnapshot() = default;

void ReadSnapshot::end() {
  Connection* const connection = parts_->connection.get();
  if (connection == nullptr) return;
  sqlite3_reset(parts_->anchor);
  if (connection->in_transaction() && !connection->run(HostSql::rollback))
    parts_ = std::make_unique<Parts>();
}

Result<CommandResult> ConnectionReader::run_for_stream(const wire::Command& command,
                                                       const Asker& asker) {
  TRY(end_transaction());
  ReadSnapshot* const snapshot = asker.stream_read->snapshot;
  if (snapshot == nullptr) {
    auto result = read_for_stream(command, asker, cache_);
    TRY(end_transaction());  // An extension's function may have begun one.
    return result;
  }
  ReadSnapshot::Parts& parts = snapshot->parts();
  if (parts.connection != nullptr && !parts.is_open() &&
      parts.connection->has_outdated_extensions()) {
    sqlite3_finalize(std::exchange(parts.anchor, nullptr));
    parts.cache.clear();
    parts.connection.reset();
  }
  if (parts.connection == nullptr) {
    DatabaseOptions options = options_;
    options.cache_pages = std::min(options.cache_pages, kSnapshotCachePages);
    auto opened = Connection::open(connection_->files(), options, Role::reader);
    if (!opened) return unless_fatal(std::move(opened).error());
    parts.connection = std::move(*opened);
  }
  class Borrowed {
   public:
    Borrowed(std::unique_ptr<Connection>& own, std::unique_ptr<Connection>& other)
        : own_(own), other_(other) {
      own_.swap(other_);
    }
    ~Borrowed() {
      own_->budget().watch(nullptr);
      own_->meter().watch(nullptr);
      own_.swap(other_);
    }
    Borrowed(const Borrowed&) = delete;
    Borrowed& operator=(const Borrowed&) = delete;

   private:
    std::unique_ptr<Connection>& own_;
    std::unique_ptr<Connection>& other_;
  };
  const Borrowed borrowed(connection_, parts.connection);
  watch_connection();
  return read_for_stream(command, asker, parts.cache);
}

// Replaces the reader's own connection if its extensions are outdated.
Status ConnectionReader::renew_connection() {
  if (!connection_->has_outdated_extensions()) return {};
  TRY_ASSIGN(auto fresh, Connection::open(connection_->files(), options_, Role::reader));
  cache_.clear();
  connection_ = std::move(fresh);
  watch_connection();
  return {};
}

// A failure of a reader is final only if the files say so.
Result<CommandResult> ConnectionReader::unless_fatal(Error error) {
  if (connection_->is_fatal(SQLITE_ERROR)) return std::unexpected(std::move(error));
  return whole_error(std::move(error.text));
}

Status ConnectionReader::enter_stream(const wire::Command& command, StreamRead& read) {
  ReadSnapshot::Parts* const parts = read.snapshot != nullptr ? &read.snapshot->parts() : nullptr;
  if (parts == nullptr || !parts->is_open()) {
    TRY(end_transaction());
    TRY(restore_settings());
    TRY(connection_->use_foreign_keys(
        read.state.foreign_keys.value_or(command.foreign_keys.value_or(options_.foreign_keys))));
    const TrustScope trust(connection_->authorizer(), Trust::reader);
    TRY(apply_pragmas(*connection_, read.state));
  }
  if (parts == nullptr) {
    // SQLite notices a changed schema only when it steps a statement that reads a table.
    const bool needs_schema =
        read.only_describes || begins_with_word(command.statements.front().sql, "pragma");
    return needs_schema ? connection_->exec(kReadSchema) : Status();
  }
  if (!connection_->in_transaction()) TRY(connection_->run(HostSql::begin_read));
  if (parts->is_open()) return {};
  const TrustScope trust(connection_->authorizer(), Trust::host);
  if (parts->anchor == nullptr)
    sqlite3_prepare_v3(connection_->handle(), kReadSchema, -1, SQLITE_PREPARE_PERSISTENT,
                       &parts->anchor, nullptr);
  if (parts->anchor != nullptr && sqlite3_step(parts->anchor) == SQLITE_ROW) return {};
  Error error = connection_->failure();
  sqlite3_reset(parts->anchor);
  return std::unexpected(std::move(error));
}

Result<CommandResult> ConnectionReader::read_for_stream(const wire::Command& command,
                                                        const Asker& asker, StatementCache& cache) {
  StreamRead& read = *asker.stream_read;
  if (read.snapshot != nullptr && !read.only_describes &&
      replaces_like(command.statements.front().sql)) {
    read.outcome.emplace();
    read.needs_writer = true;
    return CommandResult{};
  }
  if (Status entered = enter_stream(command, read); !entered)
    return unless_fatal(std::move(entered).error());
  const CountersKept counters(connection_->handle());
  set_counters(connection_->handle(), {.last_insert_id = read.state.counters.last_insert_id,
                                       .rows_affected = read.state.counters.rows_affected});
  connection_->enter(command, read.state.total_changes);
  limit(Duration::zero(), asker);
  const MeterScope meter(connection_->meter());
  Found found{.asker = asker, .share = {memory_.get(), asker.trial_steps > 0}};
  connection_->meter().draw_on(&found.share);
  auto outcome = read_single(command.statements.front(), cache, found);
  connection_->meter().draw_on(nullptr);
  if (!outcome) return std::unexpected(std::move(outcome).error());
  auto* const error = std::get_if<SqlError>(&outcome->result.outcome);
  if (error != nullptr && asker.trial_steps > 0 &&
      (connection_->budget().spent() || found.share.was_short()))
    return fail(Errc::not_short, "not short");
  // The writer would return the rows that have been sent a second time.
  read.needs_writer = error != nullptr && found.tried_to_write && !found.sends;
  outcome->counters.last_insert_id = read.state.counters.last_insert_id;
  const auto* const rest = found.sends ? std::get_if<Rows>(&outcome->result.outcome) : nullptr;
  if (read.snapshot != nullptr && rest != nullptr) {
    found.given_rows.add(*rest);
    read.digest = found.given_rows.value();
  } else if (read.snapshot != nullptr) {
    read.digest = digest_of(outcome->result);
  }
  read.outcome = std::move(*outcome);
  return CommandResult{};
}

Result<StatementOutcome> ConnectionReader::read_single(const wire::Statement& text,
                                                       StatementCache& cache, Found& found) {
  StreamRead& read = *found.asker.stream_read;
  // Transaction control comes here only to be described.
  const bool is_control = read.only_describes && is_transaction_word(first_word(text.sql));
  const TrustScope trust(connection_->authorizer(), is_control ? Trust::alone : Trust::reader);
  SingleStatement single(*connection_, &cache, text);
  StatementOutcome outcome;
  if (const int code = single.prepare_for(read.state); code != SQLITE_OK) {
    TRY_ASSIGN(outcome.result, failed_read(code, found));
    return outcome;
  }
  if (auto early = single.bind_or_describe(read.only_describes)) return std::move(*early);
  TRY_ASSIGN(outcome.result, read_rows(single.statement(), found));
  if (found.ended)
    outcome.result.outcome = SqlError{.text = kReadInterrupted, .code = SQLITE_INTERRUPT};
  const auto* const error = std::get_if<SqlError>(&outcome.result.outcome);
  if (error == nullptr) single.note_setting(read.state);
  // A function may have missed a table that the executor has yet to create.
  if (error != nullptr && error->code == SQLITE_ERROR &&
      lacks_extension_tables(connection_->handle()))
    found.tried_to_write = true;
  return outcome;
}

}  // namespace lockstep::sql
