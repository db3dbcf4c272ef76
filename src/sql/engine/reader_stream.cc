// How a reader runs a statement of a stream (sql/stream.h). A statement of a transaction borrows
// the reader's worker and limits, but runs on the connection of the transaction's snapshot.
#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "sql/engine/reader.h"
#include "sql/exec/own_tables.h"
#include "sql/extensions.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/stream/stream_statement.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// Hundreds of snapshots may be open, so each has a small page cache.
constexpr int kSnapshotCachePages = 128;

}  // namespace

struct ReadSnapshot::Parts {
  std::unique_ptr<Connection> connection;  // Null until the first read.
  StatementCache cache;

  [[nodiscard]] bool is_open() const { return connection->schema_pin().is_held(); }
};

ReadSnapshot::ReadSnapshot() : parts_(std::make_unique<Parts>()) {}
ReadSnapshot::~ReadSnapshot() = default;

void ReadSnapshot::end() {
  Connection* const connection = parts_->connection.get();
  if (connection == nullptr) return;
  connection->schema_pin().end_hold();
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

Status ConnectionReader::use_settings_of(const StreamState& state) {
  ConnectionSettings& settings = connection_->settings();
  SchemaPin& pin = connection_->schema_pin();
  TRY(settings.use(state.pragmas));
  if (state.pragmas.empty() || pin.take() == SQLITE_OK) return {};
  // SQLite rejects some schemas under trusted_schema=OFF or case_sensitive_like. If the schema
  // cannot be loaded without them either, the statement reports that.
  TRY(settings.use({}));
  if (pin.take() == SQLITE_OK) pin.release();
  return settings.use(state.pragmas);
}

Status ConnectionReader::enter_stream(const wire::Command& command, StreamRead& read) {
  SchemaPin& pin = connection_->schema_pin();
  if (!pin.is_held()) {
    TRY(end_transaction());
    TRY(connection_->use_foreign_keys(
        read.state.foreign_keys.value_or(command.foreign_keys.value_or(options_.foreign_keys))));
    TRY(use_settings_of(read.state));
  }
  if (read.snapshot == nullptr) return {};
  if (!connection_->in_transaction()) TRY(connection_->run(HostSql::begin_read));
  if (pin.hold() == SQLITE_OK) return {};
  Error error = connection_->failure();
  if (!pin.error().empty()) error.text = "SQLite: " + pin.error();
  return std::unexpected(std::move(error));
}

Result<CommandResult> ConnectionReader::read_for_stream(const wire::Command& command,
                                                        const Asker& asker, StatementCache& cache) {
  StreamRead& read = *asker.stream_read;
  // The pin of a snapshot is an active statement.
  if (read.snapshot != nullptr && !read.only_describes &&
      is_like_pragma(command.statements.front().sql)) {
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
  if (const std::optional<int> cookie = connection_->schema_pin().cookie())
    read.schema_version = static_cast<SchemaVersion>(*cookie);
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
  if (const int code = single.prepare_for(read.state, read.has_quoting_pragmas);
      code != SQLITE_OK) {
    TRY_ASSIGN(outcome.result, failed_read(code, found));
    return outcome;
  }
  if (auto early = single.bind_or_describe(read.only_describes)) return std::move(*early);
  TRY_ASSIGN(outcome.result, read_rows(single.statement(), found));
  single.note_end_of_deferral(read.state);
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
