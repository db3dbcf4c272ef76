#include "api/request/write_queue.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <ranges>
#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "sql/long_result.h"
#include "sql/util/sql_text.h"
#include "wire/joined_command.h"

namespace lockstep::api {
namespace {

using namespace std::string_view_literals;

// Doubled each time.
constexpr Tunable<Duration> kRetryPause{"queue_retry_pause", milliseconds(50)};
constexpr Tunable<Duration> kRetryPauseMax{"queue_retry_pause_max", seconds(1)};

Duration pause_after(unsigned tries) {
  return std::min<Duration>(kRetryPause() * (1u << std::min(tries, 10u)) / 2, kRetryPauseMax());
}

std::string_view first_error(const sql::CommandResult& result) {
  const auto first = std::ranges::find_if(result.statements, &sql::failed);
  if (!result.error.empty() || first == result.statements.end()) return result.error;
  return std::get<sql::SqlError>(first->outcome).text;
}

std::uint64_t errors_in(const sql::CommandResult& result) {
  if (!result.error.empty()) return 1;
  return static_cast<std::uint64_t>(std::ranges::count_if(result.statements, &sql::failed));
}

bool may_have_taken_effect(const Error& error) {
  constexpr std::array kWithoutEffect = {Errc::not_leader, Errc::no_leader, Errc::busy,
                                         Errc::refused, Errc::invalid};
  return !error.failed_in_execution && std::ranges::count(kWithoutEffect, error.code) == 0;
}

// Whether `word`, in lower case, occurs in `text` and is not the beginning of a longer word.
bool has_word(std::string_view text, std::string_view word) {
  const auto same = [](char a, char lower) { return a == lower || a == lower - 'a' + 'A'; };
  while (true) {
    const auto found = std::ranges::search(text, word, same);
    if (found.empty()) return false;
    text = {found.end(), text.end()};
    if (text.empty() || !sql::is_word(text.front())) return true;
  }
}

// Whether a statement might affect other requests of its batch, which share one transaction and one
// connection: SAVEPOINT, RELEASE, ROLLBACK TO, PRAGMA, ATTACH, CREATE TEMP. The words may also be a
// value's, which costs little; so does a long command that is not searched.
bool may_reach_others(std::string_view command) {
  constexpr Tunable<std::size_t> kLookedThrough{"queue_searched_bytes_max", 64 << 10};
  constexpr std::array kWords = {"savepoint"sv, "release"sv, "rollback"sv, "pragma"sv};
  if (command.size() > kLookedThrough()) return true;
  const auto same = [](char a, char lower) { return a == lower || a == lower - 'a' + 'A'; };
  const auto contains = [&](std::string_view word) {
    return !std::ranges::search(command, word, same).empty();
  };
  return std::ranges::any_of(kWords, contains) || has_word(command, "attach") ||
         (has_word(command, "create") && contains("temp"));
}

}  // namespace

WriteQueue::WriteQueue(Options options) : options_(std::move(options)) {
  CHECK(!options_.name.empty() && options_.name.size() <= wire::kSenderBytesMax);
  CHECK(options_.capacity > 0 && options_.batch_size > 0);
}

void WriteQueue::attach(const env::Clock& clock, env::Turns& turns, SendFn send, AsideFn aside,
                        CommitFn commit_index, LogSink* log) {
  CHECK(!attached_);
  attached_.emplace();
  clock_ = &clock;
  turns_ = &turns;
  send_ = std::move(send);
  aside_ = std::move(aside);
  commit_index_ = std::move(commit_index);
  log_ = log;
  // As in rqlite: nanoseconds since 1970, and one more for each request.
  constexpr std::int64_t kNanoseconds = 1'000'000;
  if (last_sequence_ == 0)
    last_sequence_ =
        static_cast<std::uint64_t>(std::max<std::int64_t>(clock.wall().unix_ms, 0) * kNanoseconds);
  next_try_ = {};
  look_at(clock.now());
}

void WriteQueue::detach() {
  attached_.reset();
  send_ = nullptr;
  aside_ = nullptr;
  commit_index_ = nullptr;
  is_in_doubt_ = is_in_doubt_ || sent_;
  sent_ = false;
  looks_at_ = kNever;
  std::vector<DoneFn> nobody;
  for (Item& item : waiting_) nobody.push_back(std::exchange(item.done, nullptr));
  for (Items& batch : batches_)
    for (Item& item : batch) nobody.push_back(std::exchange(item.done, nullptr));
}

std::optional<Error> WriteQueue::refuses(std::size_t bytes) const {
  if (closed_)
    return Error{Errc::out_of_service,
                 "this node is shutting down; send the request to another node"};
  if (waiting_.size() >= options_.capacity)
    return Error{Errc::busy, "the write queue is full: " + std::to_string(waiting_.size()) +
                                 " requests are queued (-write-queue-capacity); retry later"};
  if (status_.bytes > 0 && status_.bytes + bytes > options_.bytes_max)
    return Error{Errc::busy, "the write queue is full: " + std::to_string(status_.bytes) +
                                 " bytes are queued; retry later"};
  return std::nullopt;
}

std::uint64_t WriteQueue::put(std::string command, DoneFn done) {
  CHECK(attached_ && !refuses(command.size()));
  if (wire::statements_in(command) == 0) hurries_ = true;
  ++status_.taken;
  ++status_.requests;
  status_.bytes += command.size();
  waiting_bytes_ += command.size();
  const bool alone = may_reach_others(command);
  waiting_.push_back({.sequence = ++last_sequence_,
                      .command = Blob(std::move(command)),
                      .came = clock_->now(),
                      .done = std::move(done),
                      .alone = alone});
  // Never inside the call: who puts something here has not said yet that it did.
  if (is_due())
    look_at(clock_->now());
  else if (options_.timeout > Duration::zero())
    look_at(waiting_.front().came + options_.timeout);
  return last_sequence_;
}

void WriteQueue::hurry() {
  hurries_ = !waiting_.empty();
  if (attached_) look_at(clock_->now());
}

void WriteQueue::close(std::function<void()> empty) {
  closed_ = true;
  empty_ = std::move(empty);
  if (attached_) look_at(clock_->now());
}

void WriteQueue::look_at(TimePoint when) {
  if (looks_at_ <= when) return;
  looks_at_ = when;
  turns_->at(when, attached_->guard([this, when] {
    if (looks_at_ == when) looks_at_ = kNever;
    look();
  }));
}

void WriteQueue::look() {
  if (sent_) return;
  if (batches_.empty() && waiting_.empty()) {
    if (empty_) std::exchange(empty_, nullptr)();
    return;
  }
  if (batches_.empty() && !is_due()) {
    if (options_.timeout > Duration::zero()) look_at(waiting_.front().came + options_.timeout);
    return;
  }
  if (batches_.empty()) begin_batch();
  if (next_try_ > clock_->now()) return look_at(next_try_);
  send();
}

// A full queue goes, too: else it would be full for ever where a batch may be longer.
bool WriteQueue::is_due() const {
  if (closed_ || hurries_) return true;
  if (waiting_.size() >= std::min(options_.batch_size, options_.capacity)) return true;
  if (waiting_bytes_ >= std::min(options_.batch_bytes_max, options_.bytes_max)) return true;
  return options_.timeout > Duration::zero() &&
         clock_->now() >= waiting_.front().came + options_.timeout;
}

void WriteQueue::begin_batch() {
  Items batch;
  std::uint64_t bytes = 0;
  while (!waiting_.empty() && batch.size() < options_.batch_size) {
    bytes += waiting_.front().command.size();
    const bool alone = waiting_.front().alone;
    if (!batch.empty() && (alone || bytes > options_.batch_bytes_max)) break;
    waiting_bytes_ -= waiting_.front().command.size();
    batch.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
    if (alone) break;
  }
  if (waiting_.empty()) hurries_ = false;
  batches_.push_back(std::move(batch));
}

void WriteQueue::send() {
  const Items& batch = batches_.front();
  const bool asks = std::ranges::any_of(
      batch, [](const Item& item) { return wire::statements_in(item.command.view()) > 0; });
  sent_ = true;
  if (!asks) return answered(node::Answer{});
  if (tries_ == 0 || LOCKSTEP_BUG(batch_renumbered))
    number_ = std::max(number_, commit_index_()).next();
  if (tries_++ > 0) ++status_.retries;
  if (!given_up_) return send_joined(batch);
  send_(wire::join_commands({}, wire::indexed_key(options_.name, number_), false),
        attached_->guard([this](Result<node::Answer> answer) { answered(std::move(answer)); }));
}

void WriteQueue::run(bool is_long, env::Task work, env::Task done) {
  if (is_long) return aside_(std::move(work), attached_->guard(std::move(done)));
  work();
  done();
}

// Rows that a statement returns are nobody's.
void WriteQueue::send_joined(const Items& batch) {
  const Blob& first = batch.front().command;
  const bool transaction =
      batch.size() > 1 || options_.transaction || wire::is_transaction(first.view());
  std::vector<Blob> commands;
  for (const Item& item : batch) commands.push_back(item.command);
  const auto joined = std::make_shared<std::string>();
  auto join = [joined, transaction, commands = std::move(commands),
               key = wire::indexed_key(options_.name, number_)] {
    std::vector<std::string_view> views;
    for (const Blob& command : commands) views.push_back(command.view());
    *joined = wire::join_commands(views, key, transaction);
  };
  run(first.size() > options_.batch_bytes_max, std::move(join), [this, joined] {
    send_(std::move(*joined),
          attached_->guard([this](Result<node::Answer> answer) { answered(std::move(answer)); }));
  });
}

void WriteQueue::answered(Result<node::Answer> answer) {
  CHECK(sent_);
  if (!answer) return retry(answer.error());
  if (answer->result.error == wire::kMayHaveRun) return key_may_have_expired(answer->raft_index);
  if (given_up_) return fenced(answer->result);
  const bool is_long = sql::is_long(answer->result);
  const auto summary = std::make_shared<Summary>();
  run(
      is_long, [summary, whole = std::move(*answer)] { *summary = summary_of(whole); },
      [this, summary] { conclude(*summary); });
}

void WriteQueue::retry(const Error& error) {
  const bool is_final =
      error.code == Errc::invalid ||
      (error.failed_in_execution && ++execution_failures_ >= kExecutionFailuresMax());
  if (is_final && !given_up_)
    given_up_ = {.raft_index = {}, .errors = 1, .first_error = error.text, .is_dropped = true};
  if (may_have_taken_effect(error)) is_in_doubt_ = true;
  send_later(error.text);
}

void WriteQueue::send_later(std::string why) {
  sent_ = false;
  status_.waits_for = std::move(why);
  next_try_ = clock_->now() + pause_after(tries_);
  look_at(next_try_);
}

void WriteQueue::fenced(const sql::CommandResult& fence) {
  // A fence that has found no room for its key stops no copy.
  if (is_in_doubt_ && !fence.key_taken && !fence.error.empty()) return send_later(fence.error);
  CHECK(given_up_);
  const Summary failure = *std::move(given_up_);
  given_up_.reset();
  if (fence.key_taken) {
    // Sending the batch again returns the stored result.
    has_stored_result_ = true;
    sent_ = false;
    return look_at(clock_->now());
  }
  Items batch = take_batch();
  if (batch.size() == 1) return settle(std::move(batch), failure);
  if (!failure.is_dropped) return split(std::move(batch), failure);
  for (Item& item : batch | std::views::reverse)
    batches_.emplace_front().push_back(std::move(item));
}

void WriteQueue::key_may_have_expired(LogIndex answered_at) {
  if (!is_in_doubt_) {
    // No copy has run, so the batch is as good as new.
    number_ = std::max(number_, answered_at).next();
    sent_ = false;
    return look_at(clock_->now());
  }
  given_up_.reset();
  Items batch = take_batch();
  if (log_ != nullptr)
    log_->write(LogLevel::error, "queue",
                "gave up the queued writes with the sequence numbers " +
                    std::to_string(batch.front().sequence) + " to " +
                    std::to_string(batch.back().sequence) +
                    ", because their idempotency key may have expired before this node learned "
                    "their outcome. Check whether the database has them");
  settle(std::move(batch), {.raft_index = {},
                            .errors = 1,
                            .first_error = std::string(wire::kMayHaveRun),
                            .is_dropped = true,
                            .is_in_doubt = true});
}

WriteQueue::Summary WriteQueue::summary_of(const node::Answer& answer) {
  return {.raft_index = answer.raft_index,
          .statements = answer.result.statements.size(),
          .failed_whole = !answer.result.error.empty(),
          .errors = errors_in(answer.result),
          .first_error = std::string(first_error(answer.result).substr(0, kErrorBytesMax()))};
}

// Removes the first batch, whose outcome is known.
WriteQueue::Items WriteQueue::take_batch() {
  sent_ = false;
  status_.waits_for.clear();
  next_try_ = {};
  tries_ = execution_failures_ = 0;
  is_in_doubt_ = has_stored_result_ = false;
  Items batch = std::move(batches_.front());
  batches_.pop_front();
  look_at(clock_->now());
  return batch;
}

void WriteQueue::conclude(const Summary& summary) {
  if (summary.errors > 0 && is_in_doubt_ && !has_stored_result_ &&
      !LOCKSTEP_BUG(failed_batch_not_fenced)) {
    given_up_ = summary;
    sent_ = false;
    return look_at(clock_->now());
  }
  Items batch = take_batch();
  if (batch.size() > 1 && summary.errors > 0)
    split(std::move(batch), summary);
  else
    settle(std::move(batch), summary);
}

// Nothing of the batch has happened.
void WriteQueue::split(Items batch, const Summary& summary) {
  // Where the failure is that of the whole, it is looked for.
  std::size_t first = batch.size() / 2;
  std::size_t end = first;
  if (!summary.failed_whole) {
    std::uint64_t before = 0;  // statements
    for (first = 0; first + 1 < batch.size(); ++first) {
      before += wire::statements_in(batch[first].command.view());
      if (before >= summary.statements) break;
    }
    end = first + 1;
  }
  const auto part = [&batch](std::size_t from, std::size_t to) {
    const auto at = [&batch](std::size_t i) {
      return std::make_move_iterator(batch.begin() + static_cast<std::ptrdiff_t>(i));
    };
    return Items(at(from), at(to));
  };
  std::vector<Items> parts;
  parts.push_back(part(0, first));
  if (first < end) parts.push_back(part(first, end));
  // Where one fails soon, others do: what is behind goes in pieces about as long as the way to the
  // failure was, so that the log does not get all of it again for each.
  const std::size_t piece = summary.failed_whole ? batch.size() : 2 * end;
  for (std::size_t at = end; at < batch.size(); at += piece)
    parts.push_back(part(at, std::min(at + piece, batch.size())));
  for (auto each = parts.rbegin(); each != parts.rend(); ++each)
    if (!each->empty()) batches_.push_front(std::move(*each));
}

void WriteQueue::settle(Items batch, const Summary& summary) {
  if (summary.raft_index != LogIndex{}) ++status_.batches;
  for (const Item& item : batch) {
    --status_.requests;
    status_.bytes -= item.command.size();
    ++status_.written;
    status_.last_sequence = item.sequence;
  }
  const auto outcome_of = [&](const Item& item) {
    return Outcome{.sequence = item.sequence,
                   .raft_index = summary.raft_index,
                   .errors = summary.errors,
                   .first_error = summary.first_error,
                   .is_dropped = summary.is_dropped,
                   .is_in_doubt = summary.is_in_doubt};
  };
  if (summary.errors > 0) {
    CHECK(batch.size() == 1 || summary.is_dropped);
    status_.failed += batch.size();
    for (const Item& item : batch) failures_.push_back(outcome_of(item));
    while (failures_.size() > kFailuresMax) failures_.pop_front();
  }
  // Last: they may come back with more.
  for (Item& item : batch)
    if (item.done) item.done(outcome_of(item));
}

}  // namespace lockstep::api
