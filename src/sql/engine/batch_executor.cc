#include "sql/engine/batch_executor.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "sql/large_change.h"
#include "sql/long_result.h"
#include "sql/space_errors.h"
#include "sql/statistics/samples.h"
#include "sql/stream/batched_statement.h"

namespace lockstep::sql {
namespace {

// The results that a batch stores with idempotency keys. This bounds the entry that moves them to
// another log index, which cannot be split.
constexpr Tunable<std::uint64_t> kKeyedBytesPerBatch{"batch_keyed_bytes", std::uint64_t{1} << 20U};
constexpr Tunable<std::size_t> kKeysPerBatch{"batch_keys", 1024};
// A stream's statement always gets its receipt, so this bounds the receipts of an entry.
constexpr Tunable<std::uint64_t> kStreamBytesPerBatch{"batch_stream_bytes",
                                                      std::uint64_t{256} << 10U};
// A batch ends once its changes take this fraction of what one commit may capture.
constexpr Tunable<std::uint64_t> kChangesPerBatchDivisor{"batch_changes_divisor", 32};
// After a batch that has enough pages to hide a large request, the pages of each request are
// counted in this many batches.
constexpr Tunable<unsigned> kCountedBatches{"batches_counted", 256};
constexpr Tunable<std::uint64_t> kCountedBatchBytes{"batch_counted_bytes", kLargeChangeBytes};

ChangeBuffer change_buffer_for(const CaptureOptions* options) {
  if (options == nullptr) return {0, 0};
  return {options->part_bytes, commit_bytes_max(*options)};
}

// About what the outcome of a stream's statement takes, in memory and in its receipt.
std::uint64_t bytes_of_outcome(StreamProgress& progress) {
  constexpr std::uint64_t kReceiptOverheadBytes = 64;
  std::uint64_t bytes = kReceiptOverheadBytes;
  for (const auto& [name, value] : progress.state.pragmas) bytes += name.size() + value.size();
  if (progress.known) return bytes + bytes_of_rows(*progress.known);
  if (progress.executed.empty()) return bytes;
  StatementResult& result = progress.executed.front().outcome.result;
  if (std::holds_alternative<std::monostate>(result.outcome)) return bytes;
  CommandResult measured;
  measured.statements.push_back(std::move(result));
  bytes += bytes_of_rows(measured);
  result = std::move(measured.statements.front());
  return bytes;
}

// How far a batch had come when its open transaction began.
struct Totals {
  std::size_t requests = 0;
  std::size_t key_rows = 0;
  std::uint64_t result_bytes = 0;
  std::uint64_t keyed_bytes = 0;
  std::uint64_t stream_bytes = 0;
};

// The result of a request that was undone because it exceeds the disk quota.
CommandResult over_quota(std::string_view request, const std::string& text) {
  const auto command = wire::decode_command(request);
  if (command && replaces_database(*command)) return whole_error("cannot load the file: " + text);
  if (!command || command->statements.size() != 1) return whole_error(text);
  CommandResult result;
  result.statements.push_back(error_result(text, false));
  return result;
}

}  // namespace

BatchExecutor::BatchExecutor(DatabaseFiles& files, Shared& shared, AppliedPages& applied,
                             const DatabaseOptions& options, Term term)
    : files_(files),
      shared_(shared),
      options_(options),
      overlay_(files, applied, term, options.overlay_pages),
      uploads_(files),
      changes_(change_buffer_for(options.capture.get())) {
  overlay_.limit_memory(options.write_memory_bytes);
  const PageState state = applied.state();
  if (state.hash) digest_ = {.pages = state.pages, .hash = *state.hash};
  counters_ = {.last_insert_id = state.last_insert_id, .rows_affected = state.rows_affected};
  transactions_ = state.transactions;
}

void BatchExecutor::note_failure(Error& error) {
  if (is_storage_failure(error)) shared_.fail(error);
  if (error.code == Errc::no_space && !error.text.contains(kFullPrefix) &&
      !error.text.contains("ulimit"))
    error.text = write_lacks_temporary_space();
}

template <class Value>
Result<Value> BatchExecutor::latched(Result<Value> result) {
  if (!result) note_failure(result.error());
  return result;
}

Result<ExecutedBatch> BatchExecutor::execute(std::span<const WriteRequest> requests, LogIndex at,
                                             const wire::Room& room) {
  CHECK(!sealer_ && !holder_);
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  overlay_.drop_applied_layers();
  overlay_.limit_pages_written(room.writes_max);
  versions_.settle(LogIndex{at.value - 1});
  must_end_ = false;
  begin_batch(at, room);
  auto executed = latched(requests.empty() ? execute_empty() : execute_prefix(requests));
  overlay_.limit_pages_written(0);
  if (!executed) return executed;
  for (std::string& warning : batch_.warnings) executed->warnings.push_back(std::move(warning));
  executed->holds_uploads = !uploads_.empty();
  if (session_ != nullptr) counters_ = session_->counters();
  begin_sealing();
  return executed;
}

void BatchExecutor::begin_batch(LogIndex at, const wire::Room& room) {
  batch_ = {.at = at, .room = room};
  replaces_keys_ = false;
  if (key_index_) key_index_->begin_batch();
}

void BatchExecutor::begin_sealing() {
  ++transactions_;
  sealer_.emplace(overlay_, digest_);
  has_sealed_ = false;
}

Status BatchExecutor::open_session() {
  if (session_ != nullptr) return {};
  TRY_ASSIGN(session_, WriteSession::open({files_, options_, overlay_, interruption_, uploads_,
                                           key_index_, changes_, reserved_keys_, versions_},
                                          counters_));
  return {};
}

// If the change log cannot be started now, the next write starts it.
Result<ExecutedBatch> BatchExecutor::execute_empty() {
  auto executed = refresh_indexes();
  if (!executed || !captures_changes()) return executed;
  const Status started = store_changes();
  if (started) return executed;
  undo_batch();
  if (is_storage_failure(started.error())) return std::unexpected(started.error());
  return refresh_indexes();
}

// A leader that does not capture ends the log only once it has run SQL.
Status BatchExecutor::store_changes() {
  if (captures_changes()) TRY(open_session());
  return session_ == nullptr ? Status() : session_->store_changes(batch_);
}

// A rebuild that does not fit is given up, because it would block the writes that free space.
Result<ExecutedBatch> BatchExecutor::refresh_indexes() {
  ExecutedBatch executed;
  if (!shared_.status().is_of_other_sqlite) return executed;
  Status done = open_session();
  if (done) done = session_->refresh_indexes(executed.warnings);
  if (done) done = overlay_.erase_free_pages();
  if (done) return executed;
  undo_batch();
  const Error& error = done.error();
  if (is_storage_failure(error) || interruption_.asked()) return std::unexpected(error);
  executed.warnings = {
      "could not check the indexes on expressions, which another version of "
      "SQLite has written: " +
      error.text + ". Run REINDEX"};
  return executed;
}

// A request that fails locally takes the whole batch with it, so the requests before it run again.
// Only the first request of a batch is ever blamed; any other one gets a batch of its own later.
Result<ExecutedBatch> BatchExecutor::execute_prefix(std::span<const WriteRequest> requests) {
  for (bool is_first_try = true;; is_first_try = false) {
    ExecutedBatch executed;
    position_ = 0;
    Status done = run_requests(requests, is_first_try, executed);
    if (done) return executed;
    undo_batch();
    if (is_storage_failure(done.error())) return std::unexpected(std::move(done).error());
    if (position_ > 0) {
      requests = requests.first(is_first_try ? position_.load() : 1);
      continue;
    }
    const Errc code = done.error().code;
    if ((code != Errc::over_quota && code != Errc::refused) ||
        requests.front().statement != nullptr)
      return std::unexpected(std::move(done).error());
    executed.results = {over_quota(requests.front().command, done.error().text)};
    return executed;
  }
}

void BatchExecutor::undo_batch() {
  session_.reset();
  overlay_.clear_layer();
  if (!LOCKSTEP_BUG(undone_changes_kept)) changes_.clear();
  // An index that was built after a load describes the loaded table.
  if (replaces_keys_) key_index_.reset();
  if (key_index_ && batch_.changed_keys && !LOCKSTEP_BUG(undone_keys_stay_indexed))
    key_index_->undo_batch();
  begin_batch(batch_.at, batch_.room);
}

bool BatchExecutor::is_full(const ExecutedBatch& out, std::uint64_t keyed_bytes) const {
  if (captures_changes() &&
      changes_.bytes() > commit_bytes_max(*options_.capture) / kChangesPerBatchDivisor())
    return true;
  return out.result_bytes > options_.limits.result_bytes_max ||
         keyed_bytes > kKeyedBytesPerBatch() || batch_.key_rows.size() >= kKeysPerBatch() ||
         overlay_.pages_written() > options_.entry_pages;
}

Status BatchExecutor::run_requests(std::span<const WriteRequest> requests, bool is_first_try,
                                   ExecutedBatch& out) {
  // A request whose key is found runs no statement that could notice this. Once it is sealed, only
  // a new executor could stop it, and all streams would lose their TEMP objects.
  if (const Demand* const demand = requests.front().demand;
      demand != nullptr && demand->has_ended())
    return fail(Errc::cancelled, "the write was interrupted");
  std::vector<CommandResult>& results = out.results;
  results.reserve(requests.size());
  Totals before_transaction;
  std::vector<bool> runs_alone(requests.size());
  std::uint64_t keyed_bytes = 0;
  std::uint64_t stream_bytes = 0;
  while (results.size() < requests.size()) {
    const std::size_t at = results.size();
    auto command = wire::decode_command(requests[at].command);
    BatchedStatement* const statement = requests[at].statement;
    const bool commits_alone = command && (command->own_commit || wire::load_form(*command));
    if (at > 0 && (commits_alone || (is_first_try && must_end_) || is_full(out, keyed_bytes) ||
                   stream_bytes > kStreamBytesPerBatch()))
      break;
    position_ = at;
    CHECK(command || statement == nullptr);
    SampleBuffer::resume_at(at);
    if (!command || command->kind == wire::CommandKind::strong_read) {
      results.push_back(command ? CommandResult{} : whole_error("malformed command"));
      continue;
    }
    TRY(open_session());
    replaces_keys_ = replaces_keys_ || replaces_database(*command);
    const StreamState* const settings =
        statement == nullptr || LOCKSTEP_BUG(batched_settings_ignored) ? nullptr : statement->state;
    if (settings != nullptr && settings->foreign_keys)
      command->foreign_keys = settings->foreign_keys;
    const bool has_key = !(statement != nullptr ? statement->key : command->key).empty();
    bool shares = !runs_alone[at] && (requests.size() > 1 || command->statements.size() > 1 ||
                                      has_key || captures_changes());
    if (shares) {
      TRY_ASSIGN(shares, session_->can_share(*command));
    }
    TRY(settings != nullptr
            ? session_->prepare_for(*command, shares, batch_.room, settings->pragmas)
            : session_->prepare_for(*command, shares, batch_.room));
    if (!session_->in_transaction())
      before_transaction = {.requests = at,
                            .key_rows = batch_.key_rows.size(),
                            .result_bytes = out.result_bytes,
                            .keyed_bytes = keyed_bytes,
                            .stream_bytes = stream_bytes};
    const bool is_measured =
        requests.size() > 1 && !commits_alone && !LOCKSTEP_BUG(large_request_shares_commit);
    if (is_measured) TRY(session_->request_size().begin(shares, counted_batches_ > 0));
    TRY_ASSIGN(auto result,
               session_->run(requests[at], *command, shares, is_first_try && at > 0, batch_));
    TRY_ASSIGN(const bool is_large, is_measured ? session_->request_size().end() : false);
    if (!result) {
      // The earlier requests of the undone transaction share a new one, which commits before this
      // request runs again.
      CHECK(!runs_alone[at]);
      runs_alone[at] = true;
      results.resize(before_transaction.requests);
      batch_.key_rows.resize(before_transaction.key_rows);
      out.result_bytes = before_transaction.result_bytes;
      keyed_bytes = before_transaction.keyed_bytes;
      stream_bytes = before_transaction.stream_bytes;
      continue;
    }
    // The pages of a commit cannot tell its requests apart, so a large one could not be undone
    // alone.
    if (is_large && at > 0) return fail(Errc::cancelled, "the write needs a commit of its own");
    if (statement != nullptr && at > 0) LOCKSTEP_DEFENCE(stream_statement_shares_entry);
    const std::uint64_t bytes =
        statement != nullptr ? bytes_of_outcome(statement->progress) : bytes_of_rows(*result);
    if (statement != nullptr) stream_bytes += bytes;
    out.result_bytes += bytes;
    if (has_key) keyed_bytes += bytes + result->statements.size() * sizeof(Counters);
    results.push_back(std::move(*result));
    if (commits_alone || is_large) break;
  }
  return finish_batch(results.size());
}

Status BatchExecutor::finish_batch(std::size_t requests) {
  SampleBuffer::resume_at(requests);
  TRY(store_changes());
  if (session_ != nullptr) TRY(session_->commit());
  if (requests > 1 && overlay_.pages_written() * kPageBytes >= kCountedBatchBytes()) {
    if (std::exchange(counted_batches_, kCountedBatches()) == 0)
      return fail(Errc::cancelled, "the batch must run again, to count the pages of each write");
  } else if (counted_batches_ > 0) {
    --counted_batches_;
  }
  const bool must_erase = batch_.rolled_back && !LOCKSTEP_BUG(rolled_back_rows_logged);
  return must_erase ? overlay_.erase_free_pages() : Status();
}

Result<SealedEntry> BatchExecutor::seal(LogIndex at) {
  return latched(seal_next(at));
}

Result<SealedEntry> BatchExecutor::seal_next(LogIndex at) {
  // This bounds the time to seal and to apply an entry even if it has few diffs.
  static constexpr Tunable<std::size_t> kPagesReadPerEntry{"entry_pages_read", 8192};
  Sealer::Limits limits{.bytes = options_.entry_bytes,
                        .diffs = std::min(options_.entry_pages, wire::kEntryDiffsMax),
                        .pages_read = kPagesReadPerEntry()};
  const bool stores_index = !batch_.key_rows.empty() || batch_.change_row;
  if (!sealer_) {
    // All pages are in the log, but keys or changes among them name another index than this one.
    CHECK(stores_index && has_sealed_);
    TRY(session_->move_keys(batch_, at));
    sealer_.emplace(overlay_, digest_);
    // A correction that took two entries would name the wrong index again.
    limits = {};
  }
  wire::PageEntryWriter entry;
  const PageDigest before = digest_;
  TRY(sealer_->fill(entry, limits));
  digest_ = sealer_->digest();
  if (sealer_->is_finished()) {
    sealer_.reset();
    overlay_.push_layer(transactions_);
  }
  const bool commits = !sealer_ && (!stores_index || batch_.at == at);
  const bool begins = !std::exchange(has_sealed_, true);
  const std::uint64_t diffs = entry.diffs();
  return SealedEntry{.payload = entry.finish({.begins = begins,
                                              .commits = commits,
                                              .from_scratch = before.pages == 0,
                                              .pages = digest_.pages,
                                              .hash_before = before.hash,
                                              .hash_after = digest_.hash,
                                              .last_insert_id = counters_.last_insert_id,
                                              .rows_affected = counters_.rows_affected}),
                     .diffs = diffs,
                     .commits = commits,
                     .needs_index = commits && stores_index};
}

}  // namespace lockstep::sql
