// The statements of a stream that run on the executor. The stream queues for it among the other
// writes, and holds it until its transaction ends. Proposer then confirms the commit as for a
// write.
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "node/stream/stream_state.h"
#include "node/write/proposer.h"

namespace lockstep::node {
namespace {

using ErrorKind = StreamError::Kind;

constexpr int kSqliteFull = 13;
constexpr int kSqliteConstraint = 19;
constexpr int kSqliteAuth = 23;
constexpr int kSqliteBusySnapshot = 517;

std::string command_for(std::string_view sql) {
  wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
  writer.statement(sql);
  return writer.take();
}

sql::CommandResult as_stored(std::string response) {
  sql::Rows rows{.columns = {{.name = "response"}}};
  rows.cells.emplace_back(sql::Bytes{std::move(response)});
  sql::CommandResult result;
  result.statements.push_back({.outcome = std::move(rows)});
  return result;
}

std::optional<std::string> response_in(sql::CommandResult stored) {
  if (stored.statements.size() != 1) return std::nullopt;
  auto* const rows = std::get_if<sql::Rows>(&stored.statements.front().outcome);
  if (rows == nullptr || rows->cells.size() != 1) return std::nullopt;
  auto* const bytes = std::get_if<sql::Bytes>(&rows->cells.front());
  return bytes == nullptr ? std::nullopt : std::optional(std::move(bytes->value));
}

StreamError conflict_error(bool is_known) {
  return {ErrorKind::conflict,
          std::string("the transaction was rolled back at its first write, because ") +
              (is_known ? "another transaction has changed what it had read"
                        : "the database has changed and it had read too much to check") +
              "; run it again, or start it with BEGIN IMMEDIATE",
          kSqliteBusySnapshot};
}

StreamError error_of_lost_writer(const Error& error) {
  if (error.code == Errc::unknown || error.code == Errc::timeout)
    return {ErrorKind::unknown, error.text + "; the commit may or may not take effect"};
  if (error.code == Errc::not_leader)
    return {ErrorKind::aborted, "the transaction was rolled back because the leader has changed"};
  return {.kind = ErrorKind::aborted,
          .text = "the transaction had no effect: " + error.text,
          .is_transient = error.code == Errc::refused};
}

}  // namespace

// A stream is not destroyed while it has a writer, so the callbacks may refer to it.
void Streams::write(Stream& s) {
  if (s.writer) {
    if (!s.writer->stop) run_on_writer(s, work_of(s));
    return;
  }
  if (s.statement && !s.request->given.may_write)
    return reply(s, std::unexpected(StreamError{
                        ErrorKind::sql,
                        "not authorized: writing and taking the write lock need the execute "
                        "permission",
                        kSqliteAuth}));
  release_snapshot(s);
  s.writer.emplace(Stream::Writer{});
  const std::string_view text = s.statement ? wire::first_sql_of(s.statement->command) : "";
  auto hold = std::make_shared<WriterHold>();
  hold->granted = life_.guard([this, &s] { on_granted(s); });
  if (options_.observer)
    hold->proposed =
        life_.guard([this, &s](raft::Position at) { options_.observer(at, s.writer->commands); });
  auto ended = [this, &s](Result<Answer> answer) {
    env_.turns.post(
        life_.guard([this, &s, answer = std::move(answer)] { on_writer_ended(s, answer); }));
  };
  s.writer->write_id =
      parts_.proposer.acquire(command_for(text.substr(0, RequestStatus::kSqlBytesMax)),
                              std::move(hold), life_.guard(std::move(ended)));
}

void Streams::on_granted(Stream& s) {
  s.writer->phase = Stream::Writer::Phase::holding;
  s.writer->since = env_.clock.now();
  if (s.writer->stop) return;
  const auto work = work_of(s);
  if (s.mode == Stream::Mode::reading) {
    work->upgrade.emplace();
    const bool has_changed = s.reads && s.reads->floor != parts_.consensus.core().last_index();
    if (has_changed && !s.reads->is_complete) return abort(s, conflict_error(false));
    if (has_changed) work->upgrade = std::move(s.reads->recorded);
    s.reads.reset();
    if (options_.observer) s.writer->commands.push_back(command_for("BEGIN"));
  }
  run_on_writer(s, work);
}

// Without a statement, the work ends a request with a key, or only looks the key up.
std::shared_ptr<sql::StreamWork> Streams::work_of(Stream& s) {
  auto work = std::make_shared<sql::StreamWork>(s.id, s.state);
  Stream::Request& request = *s.request;
  if (s.statement) {
    if (s.statement->control == sql::TransactionControl::begin_read_only) {
      s.statement->command = command_for("BEGIN");
      s.is_read_only = s.is_read_only || s.mode == Stream::Mode::autocommit;
    }
    work->command = std::move(s.statement->command);
    parts_.proposer.stamp(work->command);
    work->only_describes = s.statement->only_describes;
    work->is_read_only = s.is_read_only || !request.given.may_write;
    work->keeps_writer = s.has_key();
    s.writer->sql = wire::first_sql_of(work->command).substr(0, RequestStatus::kSqlBytesMax);
  }
  if (!s.has_key()) return work;
  work->looks_up_key = !std::exchange(request.has_looked_up_key, true);
  if (request.response) work->remember = as_stored(*std::exchange(request.response, std::nullopt));
  wire::CommandWriter key(wire::CommandKind::request, false, false, {});
  key.key(request.given.key->key);
  work->key_command = key.take();
  work->key_digest = request.given.key->digest;
  parts_.proposer.stamp(work->key_command);
  return work;
}

void Streams::run_on_writer(Stream& s, std::shared_ptr<sql::StreamWork> work) {
  if (options_.observer && !work->command.empty() && !work->only_describes)
    s.writer->commands.push_back(work->command);
  parts_.proposer.execution().run_held(s.writer->write_id, std::move(work),
                                       life_.guard([this, &s](sql::StreamProgress progress) {
                                         on_progress(s, std::move(progress));
                                       }));
}

void Streams::on_progress(Stream& s, sql::StreamProgress progress) {
  std::vector<std::string>& observed = s.writer->commands;
  if (progress.known) observed.clear();
  const auto* const error = std::get_if<sql::SqlError>(&progress.outcome.result.outcome);
  if (error != nullptr && (error->code & 0xff) != kSqliteConstraint && !observed.empty() &&
      s.statement && !s.statement->only_describes) {
    observed.pop_back();
    if (s.in_live_transaction() && !progress.in_transaction)
      observed.push_back(command_for("ROLLBACK"));
  }
  if (progress.writer != sql::StreamProgress::Writer::held) {
    s.writer->phase = Stream::Writer::Phase::ending;
    s.writer->last = std::move(progress);
  } else if (!s.writer->stop) {
    if (!progress.in_transaction) s.request->has_unsealed_commit = true;
    apply_progress(s, std::move(progress));
  }
}

void Streams::apply_progress(Stream& s, sql::StreamProgress progress) {
  s.state = std::move(progress.state);
  if (s.closed && s.state.has_connection) parts_.proposer.execution().close_stream(s.id);
  if (progress.known) return apply_known(s, std::move(*progress.known));
  if (!s.statement) return;
  if (progress.has_conflict) {
    fail_transaction(s, conflict_error(true));
    return reply(s, std::unexpected(conflict_error(true)));
  }
  const auto* const error = std::get_if<sql::SqlError>(&progress.outcome.result.outcome);
  const sql::TransactionControl control = s.statement->control;
  if (progress.in_transaction) {
    s.mode = Stream::Mode::writing;
  } else if (s.in_live_transaction()) {
    // ON CONFLICT ROLLBACK is the client's own doing. It cannot foresee a rollback for a full disk.
    if (error != nullptr && (error->code & 0xff) != kSqliteConstraint &&
        control != sql::TransactionControl::commit) {
      fail_transaction(s, {ErrorKind::aborted, "the transaction was rolled back: " + error->text});
    } else {
      const bool is_undone = error != nullptr || control == sql::TransactionControl::rollback;
      ++(is_undone ? ended_.rolled_back : ended_.committed);
      s.mode = Stream::Mode::autocommit;
      s.state.pragmas.erase("defer_foreign_keys");
    }
  }
  reply_with(s, std::move(progress.outcome));
}

void Streams::apply_known(Stream& s, sql::CommandResult known) {
  StreamError why{known.key_taken ? ErrorKind::key_taken : ErrorKind::sql, known.error};
  if (known.first_done != LogIndex{}) why.kind = ErrorKind::repeated;
  if (why.kind == ErrorKind::sql) why.sqlite_code = kSqliteFull;  // There is no room for the key.
  s.request->end = std::unexpected(why);
  if (auto response = response_in(std::move(known))) {
    s.request->end = std::move(response);
    why = {ErrorKind::repeated, "the request was carried out before"};
  }
  close(s, why);
  if (s.statement) reply(s, std::unexpected(std::move(why)));
}

void Streams::on_writer_ended(Stream& s, const Result<Answer>& answer) {
  const bool is_confirmed = answer || (LOCKSTEP_BUG(commit_after_step_down) && s.writer->last);
  if (is_confirmed) {
    sql::StreamProgress progress = std::move(*s.writer->last);
    s.writer.reset();
    apply_progress(s, std::move(progress));
  } else {
    on_writer_lost(s, answer.error());
  }
  if (s.request && s.request->done) return finish_request(s);
  erase_if_done(s);
}

void Streams::on_writer_lost(Stream& s, const Error& error) {
  const Stream::Writer writer = *std::exchange(s.writer, std::nullopt);
  StreamError why = error_of_lost_writer(error);
  if (writer.stop && why.kind != ErrorKind::unknown) why = *writer.stop;
  const auto control = s.statement ? s.statement->control : sql::TransactionControl::none;
  const bool has_ended = writer.last || control == sql::TransactionControl::commit ||
                         control == sql::TransactionControl::rollback;
  if (s.in_live_transaction()) fail_transaction(s, why);
  if (has_ended) s.mode = Stream::Mode::autocommit;
  if (s.has_key() && s.request->end) s.request->end = std::unexpected(why);
  // The executor has dropped the stream's connection, or holds one that may be ahead of the log.
  if (writer.last) s.state.has_connection |= writer.last->state.has_connection;
  const bool lost_connection =
      s.state.has_connection && writer.phase != Stream::Writer::Phase::waiting;
  const bool must_close = why.kind == ErrorKind::unknown || s.has_key() || lost_connection;
  if (must_close && !s.closed) {
    s.closed = {ErrorKind::closed, why.text};
    if (s.state.has_connection) parts_.proposer.execution().close_stream(s.id);
  }
  if (!s.statement) return;
  const bool is_done = control == sql::TransactionControl::rollback;
  reply(s, is_done ? StatementReply() : std::unexpected(std::move(why)));
}

// Only for the injected bug stream_dirty_read.
bool Streams::read_through_holder(Stream& s) {
  if (!wire::first_sql_of(s.statement->command).contains("FROM")) return false;
  for (const auto& [id, holder] : streams_) {
    if (!holder->writer || holder->mode != Stream::Mode::writing || holder->request) continue;
    auto work = std::make_shared<sql::StreamWork>(id, holder->state);
    work->command = s.statement->command;
    work->is_read_only = true;
    parts_.proposer.stamp(work->command);
    parts_.proposer.execution().run_held(holder->writer->write_id, std::move(work),
                                         life_.guard([this, &s](sql::StreamProgress progress) {
                                           reply_with(s, std::move(progress.outcome));
                                         }));
    return true;
  }
  return false;
}

}  // namespace lockstep::node
