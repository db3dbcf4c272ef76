// The executor's work for streams. While a stream holds the executor, its changes collect in the
// top layer of the overlay, like those of a batch, and are sealed when its transaction commits.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "sql/engine/batch_executor.h"
#include "sql/idempotency/stored_outcomes.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// No further statement of a job runs once the results take this much.
constexpr Tunable<std::size_t> kAheadResultBytesMax{"pipelined_result_bytes",
                                                    std::size_t{32} << 10U};

// Stops counting soon after the limit.
std::size_t bytes_up_to_limit(const StatementResult& result) {
  const auto* const rows = std::get_if<Rows>(&result.outcome);
  if (rows == nullptr) return 0;
  std::size_t bytes = rows->columns.bytes();
  for (const Cell& cell : rows->cells) {
    bytes += sizeof(Cell);
    if (const auto* text = std::get_if<std::string>(&cell)) bytes += text->size();
    if (const auto* blob = std::get_if<Bytes>(&cell)) bytes += blob->value.size();
    if (bytes >= kAheadResultBytesMax()) break;
  }
  return bytes;
}

bool allows(const Suspension& suspension, const StreamProgress& progress) {
  const auto is_hot = [&](const ChangedRow& changed) {
    return std::ranges::binary_search(suspension.hot_rows, changed.row);
  };
  return progress.cost < suspension.cost_max && progress.repeatable <= suspension.worst &&
         std::ranges::none_of(progress.rows, is_hot);
}

// Returns what the job stores with its key, if it has run the rest of the key's request.
std::optional<CommandResult> outcomes_of_request(const StreamWork& work,
                                                 const StreamProgress& progress) {
  if (!work.ends_request || progress.in_transaction || progress.executed.empty())
    return std::nullopt;
  // A request that can end in this way skips all statements after one that fails.
  const bool is_complete = progress.executed.size() == work.statements.size() ||
                           failed(progress.executed.back().outcome.result);
  return is_complete ? outcomes_to_store(*work.ends_request, progress.executed) : std::nullopt;
}

}  // namespace

Result<StreamProgress> BatchExecutor::execute_stream(const StreamWork& work, Demand* demand,
                                                     LogIndex at, const wire::Room& room) {
  CHECK(!sealer_);
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  interruption_.begin(Duration::zero(), demand);
  Result<StreamProgress> progress = run_stream(work, at, room);
  const bool is_interrupted = interruption_.asked();
  interruption_.end();
  if (is_interrupted && (progress || !is_storage_failure(progress.error())))
    progress = fail(Errc::cancelled, "the statement was interrupted");
  if (!progress) {
    note_failure(progress.error());
    holder_ = work.stream;
    abandon_stream();
  } else if (progress->writer != StreamProgress::Writer::held) {
    holder_.reset();
    overlay_.limit_pages_written(0);
    if (progress->writer == StreamProgress::Writer::sealing) begin_sealing();
  }
  return progress;
}

void BatchExecutor::abandon_stream() {
  if (!holder_) return;
  set_aside_.erase(*std::exchange(holder_, std::nullopt));
  undo_batch();
  overlay_.limit_pages_written(0);
}

void BatchExecutor::close_stream(StreamId stream) {
  set_aside_.erase(stream);
}

Status BatchExecutor::enter_stream(const StreamWork& work, const wire::Room& room) {
  overlay_.drop_applied_layers();
  overlay_.limit_pages_written(room.writes_max);
  begin_batch({}, room);
  holder_ = work.stream;
  if (work.state.has_connection) {
    auto own = set_aside_.extract(work.stream);
    if (own.empty()) return fail(Errc::not_found, "the TEMP objects of the stream were lost");
    session_ = std::move(own.mapped());
    TRY(session_->take_back());
  }
  TRY(open_session());
  return session_->enter_stream(work, room);
}

// Returns whether the fence is stored already.
Result<bool> BatchExecutor::look_up_keys(const StreamWork& work, StreamProgress& progress) {
  if (work.key_command.empty()) return false;
  // Room is checked only when something is stored, because the statements before may free pages.
  // A fence is never refused for room: without it, the commit that it settles could still run.
  const CommandResult fence_answer;
  const bool checks_fence = work.stores_fence && LOCKSTEP_BUG(fence_needs_room);
  const CommandResult* const to_store = work.remember  ? &*work.remember
                                        : checks_fence ? &fence_answer
                                                       : nullptr;
  TRY_ASSIGN(progress.known,
             session_->find_stream_key(work.key_command, work.key_digest, to_store));
  if (progress.known || work.fence_command.empty()) return false;
  TRY_ASSIGN(const auto fence, session_->find_stream_key(work.fence_command, 0));
  progress.is_fenced = fence && !work.stores_fence;
  return fence.has_value();
}

// Returns whether the last statement has rolled the transaction back.
Result<bool> BatchExecutor::run_statements(const StreamWork& work, StreamProgress& progress) {
  std::size_t result_bytes = 0;
  for (const StreamStatement& statement : work.statements) {
    const std::string_view sql = wire::first_sql_of(statement.command.view());
    const bool was_open = session_->in_transaction();
    if (LOCKSTEP_BUG(rollback_commits) && was_open &&
        transaction_control_of(sql) == TransactionControl::rollback) {
      TRY(session_->commit());
      progress.executed.emplace_back();
      break;
    }
    TRY(session_->run_for_stream(statement, work, progress, batch_));
    if (progress.conflict || progress.locked_row) break;
    const StatementResult& result = progress.executed.back().outcome.result;
    const bool is_open = session_->in_transaction();
    if (was_open && !is_open) return failed(result) || begins_with_word(sql, "rollback");
    result_bytes += bytes_up_to_limit(result);
    if (failed(result) || is_open != work.expects_transaction || (!is_open && !work.keeps_writer) ||
        result_bytes >= kAheadResultBytesMax())
      break;
  }
  return false;
}

Result<StreamProgress> BatchExecutor::run_stream(const StreamWork& work, LogIndex at,
                                                 const wire::Room& room) {
  CHECK(!holder_ || !work.repeat);
  reserved_keys_ = work.reserved;
  if (!holder_) {
    versions_.settle(LogIndex{at.value - 1});
    TRY(enter_stream(work, room));
  }
  CHECK(holder_ == work.stream);
  batch_.at = at;
  StreamProgress progress{.state = work.state};
  TRY_ASSIGN(const bool has_fence, look_up_keys(work, progress));
  // The key may belong to an entry that is not committed yet, so an empty one confirms it.
  if (progress.known || progress.is_fenced)
    return end_stream(std::move(progress), StreamEnd::undo_and_confirm);
  if (work.repeat) TRY(session_->repeat(work, progress, batch_));
  if (progress.conflict) return end_stream(std::move(progress), StreamEnd::undo);
  TRY_ASSIGN(const bool is_rolled_back, run_statements(work, progress));
  if (progress.conflict) return end_stream(std::move(progress), StreamEnd::undo);
  if (progress.locked_row) return end_stream(std::move(progress), StreamEnd::suspend);
  progress.in_transaction = session_->in_transaction();
  if (work.wants_schema_version) TRY(session_->note_schema_version(progress));
  const std::optional<CommandResult> outcomes =
      is_rolled_back ? std::nullopt : outcomes_of_request(work, progress);
  if (outcomes && !has_changes()) {
    TRY_ASSIGN(const bool has_objects, session_->has_private_objects());
    progress.is_empty_commit = !has_objects && !work.state.has_connection;
    if (progress.is_empty_commit && work.may_commit_empty)
      return end_stream(std::move(progress), StreamEnd::undo);
  }
  if (outcomes) {
    // The key is still unknown, but it may find no room.
    TRY_ASSIGN(progress.known,
               session_->find_stream_key(work.key_command, work.key_digest, &*outcomes));
    if (progress.known) return end_stream(std::move(progress), StreamEnd::undo_and_confirm);
  } else if (progress.in_transaction || work.keeps_writer) {
    // The response of a request with a key, and so its baton, is made before the stream ends.
    if (!progress.in_transaction && !work.key_command.empty()) {
      TRY_ASSIGN(progress.state.has_connection, session_->has_private_objects());
    }
    if (!work.suspension || !allows(*work.suspension, progress)) return progress;
    return end_stream(std::move(progress), StreamEnd::suspend);
  }
  TRY_ASSIGN(progress,
             end_stream(std::move(progress), is_rolled_back ? StreamEnd::undo : StreamEnd::commit));
  // Nothing is sealed after a rollback, so a key would end up in another write's entry.
  if (is_rolled_back) return progress;
  if (const std::optional<CommandResult>& stored = outcomes ? outcomes : work.remember)
    TRY(store_key(work.key_command, work.key_digest, with_stream_state(*stored, progress.state)));
  if (work.stores_fence && !has_fence) TRY(store_key(work.fence_command, 0, {}));
  return progress;
}

bool BatchExecutor::has_changes() const {
  return overlay_.pages_written() > 0 || changes_.bytes() + changes_.rows_skipped() > 0;
}

Status BatchExecutor::store_key(const std::string& command, std::uint64_t digest,
                                const CommandResult& result) {
  TRY_ASSIGN(const wire::Command key, wire::decode_command(command));
  TRY(open_session());
  TRY(session_->remember(key, digest, result, batch_));
  return session_->commit();
}

// Takes the connection back from the stream, and keeps or drops the top layer.
Result<StreamProgress> BatchExecutor::end_stream(StreamProgress progress, StreamEnd end) {
  if (LOCKSTEP_BUG(suspended_changes_kept) && end == StreamEnd::suspend) {
    TRY(session_->commit());
    progress.writer = StreamProgress::Writer::suspended;
    return progress;
  }
  if (end != StreamEnd::commit) TRY(session_->roll_back());
  TRY(session_->end_statements());
  const bool has_new_statistics = session_->take_changed_statistics();
  const bool is_record_undone =
      end == StreamEnd::suspend || (progress.conflict && !progress.state.has_connection);
  TRY_ASSIGN(progress.state.has_connection, session_->has_private_objects());
  if (is_record_undone && progress.state.has_connection) {
    // The TEMP objects come from the record, and repeating it creates them again.
    progress.state.has_connection = false;
    undo_batch();
  } else if (LOCKSTEP_BUG(stream_state_leaks) && progress.state.has_connection) {
    progress.state.has_connection = false;
  } else if (progress.state.has_connection) {
    TRY(session_->set_aside(end != StreamEnd::commit && overlay_.pages_written() > 0));
    set_aside_.insert_or_assign(*holder_, std::move(session_));
  } else {
    TRY(session_->leave_stream(counters_));
  }
  if (end == StreamEnd::commit) {
    if (has_new_statistics) {
      TRY(open_session());
      TRY(session_->announce_statistics());
    }
    TRY(store_changes());
    progress.warnings = std::move(batch_.warnings);
    if (batch_.rolled_back) TRY(overlay_.erase_free_pages());
  } else if (has_changes()) {
    undo_batch();
  }
  progress.writer = end == StreamEnd::undo      ? StreamProgress::Writer::released
                    : end == StreamEnd::suspend ? StreamProgress::Writer::suspended
                                                : StreamProgress::Writer::sealing;
  return progress;
}

}  // namespace lockstep::sql
