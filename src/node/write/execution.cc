#include "node/write/execution.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "sql/answer_codec.h"
#include "sql/long_result.h"
#include "wire/joined_command.h"
#include "wire/page_entry.h"

namespace lockstep::node {
namespace {

constexpr Duration kWatchInterval = milliseconds(5);
// The results of a batch wait for its last write. So no further write starts after kBatchTime, and
// one that is not the first and runs for kSlowWriteTime is restarted in a batch of its own.
constexpr Tunable<Duration> kBatchTime{"batch_time_max", milliseconds(20)};
constexpr Tunable<Duration> kSlowWriteTime{"slow_write_time", milliseconds(100)};
// Nothing more is executed or sealed while this much is proposed and not applied. The bytes are
// those of the entries, of their pages in the overlay, and of their results.
constexpr Tunable<std::uint64_t> kUnappliedBytesMax{"unapplied_bytes_max",
                                                    std::uint64_t{16} << 20U};
constexpr Tunable<std::size_t> kUnappliedEntriesMax{"unapplied_entries_max", 32};
// The results in the receipts of one entry take at most this many times kReceiptResultMax.
constexpr std::size_t kLargestReceiptsPerEntry = 4;

}  // namespace

struct Execution::Step {
  Result<sql::ExecutedBatch> executed;
  Result<sql::SealedEntry> sealed = {};
};

RequestStatus status_of(const Write& write, TimePoint now, bool is_running) {
  // Uploads and the entries of strong reads hold no SQL.
  const bool has_sql = wire::is_of_kind(write.command, wire::CommandKind::execute) ||
                       wire::is_of_kind(write.command, wire::CommandKind::request);
  const std::string_view sql = has_sql ? wire::first_sql_of(write.command) : "";
  return {.id = write.id,
          .is_running = is_running,
          .age = now - write.arrived,
          .sql = std::string(sql.substr(0, RequestStatus::kSqlBytesMax))};
}

Execution::Execution(env::Env env, Duration time_limit, Consensus& consensus,
                     sql::Database& database, Listener listener)
    : env_(env),
      time_limit_(time_limit),
      consensus_(consensus),
      database_(database),
      listener_(std::move(listener)),
      watcher_(env, kWatchInterval, [this] { watch(); }),
      upload_ager_(env, sql::Executor::kUploadAgeInterval(), [this] {
        // An upload that waits behind other writes is not abandoned, however many they are.
        owes_aging_ = !listener_.upload_waits(sql::Executor::kUploadAgeInterval());
        poke();
      }) {}

void Execution::become(State next) {
  const bool is_allowed = next == State::shut_down ||
                          (next == State::opening && state_ == State::closed) ||
                          (next == State::open && state_ == State::opening) ||
                          (next == State::closed && state_ == State::discarded) ||
                          (next == State::discarded && state_ != State::closed && !is_discarded());
  CHECK(is_allowed);
  state_ = next;
}

bool Execution::has_room() const {
  return unapplied_bytes_ < kUnappliedBytesMax() && unapplied_.size() < kUnappliedEntriesMax();
}

bool Execution::is_ready() const {
  return state_ == State::open && !is_busy_ && !batch_ && has_room();
}

// Once an entry of its own term is applied, a leader has applied everything that came before.
bool Execution::may_open() const {
  const raft::Core& core = consensus_.core();
  const bool is_current = applied_term_ == core.term() || LOCKSTEP_BUG(executor_opens_early);
  return core.role() == raft::Role::leader && is_current && unapplied_.empty();
}

void Execution::poke() {
  if (!batch_) account_.release();
  if (is_busy_ || state_ == State::shut_down) return;
  if (state_ == State::discarded) {
    become(State::closed);
    owes_entry_ = holds_run_ = false;
    upload_ager_.stop();
    batch_.reset();
    closed_streams_.clear();
    const auto close = [this] {
      executor_.reset();
      return true;
    };
    start_job(close, [](bool) {});
  } else if (state_ == State::closed) {
    if (may_open()) open();
  } else if (is_held()) {
    continue_hold();
  } else if (batch_) {
    const LogIndex at = consensus_.core().last_index().next();
    if (has_room())
      start_job([this, at] { return executor_->seal(at); },
                [this, at](Result<sql::SealedEntry> sealed) { on_sealed(std::move(sealed), at); });
  } else if (!closed_streams_.empty()) {
    close_streams();
  } else if (std::exchange(owes_aging_, false)) {
    age_uploads();
  } else if (holds_run_ && unapplied_.empty()) {
    const auto release = [this] {
      executor_->release_applied();
      return true;
    };
    start_job(release, [this](bool) { holds_run_ = false; });
  } else {
    listener_.ready();
  }
}

void Execution::age_uploads() {
  start_job([this] { return executor_->age_uploads(); },
            [this](bool any_left) {
              if (!any_left) upload_ager_.stop();
            });
}

bool Execution::is_refreshing() const {
  const bool is_pending = state_ != State::open || owes_entry_ || !unapplied_.empty();
  return consensus_.core().role() == raft::Role::leader && is_pending &&
         database_.status().is_of_other_sqlite;
}

void Execution::open() {
  const Term term = consensus_.core().term();
  become(State::opening);
  start_job(
      [this, term] {
        executor_ = database_.new_executor(term);
        return database_.status();
      },
      [this](const sql::DatabaseStatus& status) {
        if (is_discarded()) return;
        become(State::open);
        owes_entry_ = status.needs_all_pages || status.is_of_other_sqlite ||
                      status.settled != status.applied || executor_->captures_changes();
      });
}

void Execution::run(std::vector<Write> writes, const wire::Room& room,
                    sql::GeneratedKeys reserved) {
  CHECK(is_ready());
  account_.acquire();
  Batch& batch = batch_.emplace(Batch{.writes = std::move(writes)});
  batch.first = consensus_.core().last_index().next();
  batch.started = batch.position_since = env_.clock.now();
  batch.requests.reserve(batch.writes.size());
  for (const Write& write : batch.writes)
    batch.requests.push_back({.command = write.command,
                              .demand = &batch.demands.emplace_back(),
                              .statement = write.stream ? &write.stream->statement : nullptr});
  for (std::size_t i = 0; i < batch.writes.size(); ++i)
    if (batch.writes[i].is_abandoned(batch.started)) stop(i, client_disconnected());
  watcher_.start();
  start_job(
      [this, requests = std::span(batch.requests), at = batch.first, room,
       reserved = std::move(reserved)]() mutable {
        executor_->reserve_keys(std::move(reserved));
        Step step{.executed = executor_->execute(requests, at, room)};
        if (step.executed) step.sealed = executor_->seal(at);
        return step;
      },
      [this](Step step) { on_executed(std::move(step)); });
}

void Execution::on_executed(Step step) {
  if (!step.executed && is_storage_failure(step.executed.error())) {
    shut_down();
    return listener_.failed(std::move(step.executed).error());
  }
  if (!step.executed && is_discarded()) return;
  if (!step.executed) {
    // An interrupted write that nobody has stopped runs again.
    Error& error = step.executed.error();
    error.reason = outcome_of_write(error).reason;
    // As when it holds the executor, a stream does not send a statement again that has failed here.
    if (!batch_->writes.empty() && batch_->writes.front().stream && error.code != Errc::cancelled &&
        error.code != sql::kNeedsHold)
      error.code = Errc::invalid;
    if (!batch_->writes.empty() && error.code != Errc::cancelled && !batch_->writes.front().stop)
      batch_->writes.front().stop = as_execution_failure(std::move(error));
    give_back(0, std::nullopt);
    batch_.reset();
    return;
  }
  if (!is_discarded()) give_back(step.executed->results.size(), std::nullopt);
  for (const std::string& warning : step.executed->warnings)
    env_.log.write(LogLevel::warning, "sql", warning);
  holds_uploads_ = step.executed->holds_uploads;
  if (holds_uploads_) upload_ager_.start();
  batch_->executed = std::move(*step.executed);
  on_sealed(std::move(step.sealed), batch_->first);
}

void Execution::on_sealed(Result<sql::SealedEntry> sealed, LogIndex expected) {
  if (!sealed && is_storage_failure(sealed.error())) {
    shut_down();
    return listener_.failed(std::move(sealed).error());
  }
  if (is_discarded()) return;
  if (!sealed) return discard(as_execution_failure(sealed.error()));
  // A slow write is alone in its batch, and can be stopped until its last entry is proposed.
  if (batch_->writes.size() == 1 && batch_->writes.front().stop)
    return discard(*batch_->writes.front().stop);
  if (sealed->needs_index && consensus_.core().last_index().next() != expected) {
    wire::clear_commit_flag(sealed->payload);
    sealed->commits = false;
  }
  const std::uint64_t bytes = sealed->payload.size() + sealed->diffs * wire::kPageSize +
                              (sealed->commits ? batch_->executed->result_bytes : 0);
  if (sealed->commits) add_receipts(sealed->payload);
  const auto at =
      LOCKSTEP_BUG(statements_replicated) && sealed->commits && batch_->writes.size() == 1
          ? consensus_.propose(raft::EntryKind::command,
                               Blob(std::string(batch_->writes.front().command)))
          : consensus_.propose(raft::EntryKind::pages, Blob(std::move(sealed->payload)));
  CHECK(state_ == State::open);
  if (!at) return discard(refusal_error(at.error()));
  unapplied_.push_back({.index = at->index, .bytes = bytes, .pages = sealed->diffs});
  unapplied_bytes_ += bytes;
  unapplied_pages_ += sealed->diffs;
  account_.add_pages(sealed->diffs);
  // A write that spilled can still fit into one entry, if it rolled back or changed few bytes.
  if (!sealed->commits || database_.status().temp_bytes > 0) holds_run_ = true;
  if (sealed->commits) hand_over(*at);
}

void Execution::add_receipts(std::string& entry) const {
  std::vector<wire::Receipt> receipts;
  std::uint32_t requests = 0;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < batch_->writes.size(); ++i) {
    const Write& write = batch_->writes[i];
    requests += write.hold ? 1 : wire::requests_in(write.command);
    if (write.hold && write.hold->receipt) receipts.push_back(std::move(*write.hold->receipt));
    if (auto own = write.stream ? write.stream->receipt() : std::nullopt)
      receipts.push_back(std::move(*own));
    if (!write.attempt) continue;
    const sql::CommandResult& result = batch_->executed->results[i];
    // Such a write has changed nothing, and gets the same result when it is sent again.
    if (result.key_taken || result.first_done != LogIndex{}) continue;
    wire::Receipt& receipt = receipts.emplace_back(write.attempt->sender, write.attempt->request);
    if (bytes >= kLargestReceiptsPerEntry * kReceiptResultMax() || sql::is_long(result)) continue;
    std::string encoded = sql::encode_answer(result);
    bytes += encoded.size();
    if (encoded.size() <= kReceiptResultMax()) receipt.result = std::move(encoded);
  }
  std::string encoded = wire::encode_receipts(receipts);
  wire::append_request_count(encoded, LOCKSTEP_BUG(shared_commit_counts_as_one) ? 1 : requests);
  wire::add_receipts(entry, encoded);
}

void Execution::hand_over(raft::Position at) {
  std::vector<Write> writes = std::move(batch_->writes);
  std::vector<sql::CommandResult> results = std::move(batch_->executed->results);
  // A key that came twice in this batch was stored with the index that was expected then.
  for (sql::CommandResult& result : results)
    if (result.first_done == batch_->first) result.first_done = at.index;
  batch_.reset();
  owes_entry_ = false;
  listener_.proposed(at, std::move(writes), std::move(results));
}

// A running job reads the commands and the statements of streams, so they stay here until it ends.
// Writes that are given back meanwhile are stopped and do not need theirs.
void Execution::give_back(std::size_t first, const std::optional<Error>& error) {
  std::vector<Write>& writes = batch_->writes;
  if (first == writes.size()) return;
  std::vector<Write> back;
  for (std::size_t i = first; i < writes.size(); ++i) {
    Write& write = writes[i];
    back.push_back({.command = is_busy_ ? std::string() : std::move(write.command),
                    .done = std::move(write.done),
                    .client = std::move(write.client),
                    .id = write.id,
                    .bytes = write.bytes,
                    .arrived = write.arrived,
                    .stop = write.stop ? write.stop : error,
                    .hold = std::move(write.hold),
                    .attempt = write.attempt,
                    .stream = write.stream});
  }
  if (!is_busy_) writes.erase(writes.begin() + static_cast<std::ptrdiff_t>(first), writes.end());
  listener_.returned(std::move(back));
}

// The executor's pages no longer match the log, so none of its later entries may be proposed.
void Execution::discard(const Error& error) {
  if (state_ == State::closed || is_discarded()) return;
  if (state_ == State::open) executor_->retire();
  become(State::discarded);
  if (!batch_) return;
  batch_->stopped_at = env_.clock.now();
  give_back(0, Error(error));
}

void Execution::leadership_lost() {
  unapplied_.clear();
  unapplied_bytes_ = unapplied_pages_ = 0;
  if (LOCKSTEP_BUG(executor_outlives_term) && !batch_) return;
  discard({Errc::not_leader, "not leader"});
  poke();
}

void Execution::shut_down() {
  discard({Errc::out_of_service, "the node is shutting down; the write was not applied"});
  become(State::shut_down);
}

void Execution::applied(raft::Position at) {
  applied_term_ = at.term;
  for (; !unapplied_.empty() && unapplied_.front().index <= at.index; unapplied_.pop_front()) {
    unapplied_bytes_ -= unapplied_.front().bytes;
    unapplied_pages_ -= unapplied_.front().pages;
  }
}

void Execution::stop(std::size_t position, Error why) {
  Write& write = batch_->writes[position];
  if (write.stop) return;
  write.stop = std::move(why);
  batch_->demands[position].end();
  if (position == batch_->position) batch_->stopped_at = env_.clock.now();
}

void Execution::watch() {
  if (!batch_ || is_discarded()) return watcher_.stop();
  Batch& batch = *batch_;
  const TimePoint now = env_.clock.now();
  if (batch.held && !is_busy_) return;
  if (!batch.executed && !batch.held) {
    executor_->tell_time(now);
    const std::size_t position = executor_->position();
    if (std::exchange(batch.position, position) != position) batch.position_since = now;
    if (now - batch.started >= kBatchTime()) executor_->end_batch();
    if (position > 0 && now - batch.position_since >= kSlowWriteTime()) executor_->postpone();
  }
  for (std::size_t i = 0; i < batch.writes.size(); ++i)
    if (batch.writes[i].is_abandoned(now)) stop(i, client_disconnected());
  if (time_limit_ > Duration::zero() && now - batch.position_since >= time_limit_ &&
      batch.position < batch.writes.size())
    stop(batch.position, {.code = Errc::invalid,
                          .text = "execute timeout: the write ran for more than " +
                                  to_string(time_limit_) + " (-write-timeout) and was rolled back",
                          .reason = Reason::limit});
  // Between two entries of a run no job may be under way that would notice.
  if (!is_busy_ && batch.writes.size() == 1 && batch.writes.front().stop) {
    discard(*batch.writes.front().stop);
    poke();
  }
}

void Execution::list(std::vector<RequestStatus>& out) const {
  if (!batch_ || is_discarded()) return;
  const TimePoint now = env_.clock.now();
  for (std::size_t i = 0; i < batch_->writes.size(); ++i)
    out.push_back(status_of(batch_->writes[i], now, batch_->executed || i <= batch_->position));
}

bool Execution::cancel(std::uint64_t id, Error why) {
  if (!batch_ || is_discarded()) return false;
  const auto found = std::ranges::find(batch_->writes, id, &Write::id);
  if (found == batch_->writes.end()) return false;
  stop(static_cast<std::size_t>(found - batch_->writes.begin()), std::move(why));
  if (is_held()) poke();
  return true;
}

Duration Execution::stuck_for() const {
  if (!is_busy_ || !batch_ || batch_->executed || !batch_->stopped_at) return Duration::zero();
  return env_.clock.now() - *batch_->stopped_at;
}

}  // namespace lockstep::node
