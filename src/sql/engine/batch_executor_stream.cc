// The executor's work for streams. While a stream holds the executor, its changes collect in the
// top layer of the overlay, like those of a batch, and are sealed when its transaction commits.
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "sql/engine/batch_executor.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {

Result<StreamProgress> BatchExecutor::execute_stream(const StreamWork& work, Demand* demand,
                                                     LogIndex at, const wire::Room& room) {
  CHECK(!sealer_);
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  interruption_.begin(Duration::zero(), demand);
  Result<StreamProgress> progress = run_stream(work, at, room);
  const bool is_interrupted = interruption_.asked();
  interruption_.end();
  if (!progress && is_storage_failure(progress.error())) {
    shared_.fail(progress.error());
  } else if (is_interrupted) {
    progress = fail(Errc::cancelled, "the statement was interrupted");
  }
  if (!progress) {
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
  suspended_.erase(*std::exchange(holder_, std::nullopt));
  undo_batch();
  overlay_.limit_pages_written(0);
}

void BatchExecutor::close_stream(StreamId stream) {
  suspended_.erase(stream);
}

Status BatchExecutor::enter_stream(const StreamWork& work, const wire::Room& room) {
  overlay_.drop_applied_layers();
  overlay_.limit_pages_written(room.writes_max);
  batch_ = {.at = {}, .room = room};
  holder_ = work.stream;
  if (work.state.has_connection) {
    auto own = suspended_.extract(work.stream);
    if (own.empty()) return fail(Errc::not_found, "the TEMP objects of the stream were lost");
    session_ = std::move(own.mapped());
    TRY(session_->resume());
  }
  TRY(open_session());
  TRY_ASSIGN(const wire::Command first,
             wire::decode_command(work.command.empty() ? work.key_command : work.command));
  return session_->enter_stream(first, work, room);
}

Result<StreamProgress> BatchExecutor::run_stream(const StreamWork& work, LogIndex at,
                                                 const wire::Room& room) {
  if (!holder_) TRY(enter_stream(work, room));
  CHECK(holder_ == work.stream);
  batch_.at = at;
  StreamProgress progress{.state = work.state};
  if (work.looks_up_key) {
    TRY_ASSIGN(const wire::Command key, wire::decode_command(work.key_command));
    TRY_ASSIGN(progress.known, session_->find_stream_key(key, work.key_digest));
    // The key may belong to an entry that is not committed yet, so an empty one confirms it.
    if (progress.known) return end_stream(std::move(progress), StreamEnd::undo_and_confirm);
  }
  if (work.upgrade) {
    TRY_ASSIGN(const bool is_valid, session_->repeat_reads(*work.upgrade, work.state));
    progress.has_conflict = !is_valid;
    if (!is_valid) return end_stream(std::move(progress), StreamEnd::undo);
  }
  bool is_rolled_back = false;
  if (!work.command.empty()) {
    TRY_ASSIGN(const wire::Command command, wire::decode_command(work.command));
    const bool was_open = session_->in_transaction();
    const bool rolls_back = begins_with_word(command.statements.front().sql, "rollback");
    if (LOCKSTEP_BUG(rollback_commits) && was_open &&
        transaction_control_of(command.statements.front().sql) == TransactionControl::rollback) {
      TRY(session_->commit());
    } else {
      TRY_ASSIGN(progress.outcome, session_->run_for_stream(command, work, progress.state, batch_));
      is_rolled_back = was_open && (rolls_back || failed(progress.outcome.result));
    }
  }
  progress.in_transaction = session_->in_transaction();
  if (progress.in_transaction || work.keeps_writer) return progress;
  TRY_ASSIGN(progress,
             end_stream(std::move(progress), is_rolled_back ? StreamEnd::undo : StreamEnd::commit));
  if (work.remember) {
    TRY_ASSIGN(const wire::Command key, wire::decode_command(work.key_command));
    TRY(open_session());
    TRY(session_->remember(key, work.key_digest, *work.remember, batch_));
  }
  return progress;
}

// Takes the connection back from the stream, and keeps or drops the top layer.
Result<StreamProgress> BatchExecutor::end_stream(StreamProgress progress, StreamEnd end) {
  if (end != StreamEnd::commit) TRY(session_->roll_back());
  const bool has_new_statistics = session_->take_changed_statistics();
  TRY_ASSIGN(progress.state.has_connection, session_->has_private_objects());
  if (LOCKSTEP_BUG(stream_state_leaks) && progress.state.has_connection) {
    progress.state.has_connection = false;
  } else if (progress.state.has_connection) {
    TRY(session_->suspend());
    suspended_.insert_or_assign(*holder_, std::move(session_));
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
  } else if (overlay_.pages_written() > 0 || changes_.bytes() + changes_.rows_skipped() > 0) {
    undo_batch();
  }
  progress.writer =
      end == StreamEnd::undo ? StreamProgress::Writer::released : StreamProgress::Writer::sealing;
  return progress;
}

}  // namespace lockstep::sql
