#include "sim/judges/hrana/stream_replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "sim/judges/differential.h"

namespace lockstep::sim::hrana {
namespace {

// No row has this rowid. It stands for an unknown one until the next insert.
constexpr std::int64_t kUnknownRowid = -1;

bool is_write_event(const Event& event) {
  return event.statement.role == Role::write;
}

}  // namespace

States::States() {
  CHECK(staging.run({.sql = "PRAGMA user_version=0"}).is_ok());  // This creates the first page.
  files.push_back(staging.file());
}

void StreamReplay::load(std::size_t state) {
  if (loaded_ != state) session_.load(states_.files[state], states_.staging);
  loaded_ = state;
}

void StreamReplay::forget_counters() {
  knows_counters_ = false;
  session_.set_last_rowid(kUnknownRowid);
}

std::string StreamReplay::compare(const Event& event, Outcome expected) const {
  Outcome seen = event.outcome;
  const Statement& statement = event.statement;
  if (expected.message.empty()) seen.message.clear();
  if (expected.is_ok() && seen.is_ok()) {
    if (event.shown == Event::Shown::status) return "";
    if (event.shown == Event::Shown::no_rows) expected.rows.clear();
    // The log has no clock or seed for a read.
    const bool is_unpredictable =
        statement.role == Role::read &&
        (statement.uses_clock_or_random() || (statement.reads_counters() && !knows_counters_));
    if (is_unpredictable && seen.rows.size() == expected.rows.size()) seen.rows = expected.rows;
    if (expected.rowid == std::to_string(kUnknownRowid)) expected.rowid = seen.rowid;
  }
  const std::string got = seen.text();
  const std::string right = expected.text();
  return got == right ? "" : fmt::format("{}: {}", statement.text(), difference(got, right));
}

std::string StreamReplay::run_events(const Transaction& transaction, std::size_t count,
                                     std::span<const Stamped> entry) {
  for (reached_ = 0; reached_ < count; ++reached_) {
    const Event& event = transaction.events[reached_];
    const Statement& statement = event.statement;
    if (event.shown == Event::Shown::nothing) {
      if (is_write_event(event)) forget_counters();
      continue;
    }
    // Plain SQLite has no read-only transactions. The statement may also fail to compile.
    if ((is_write_event(event) || statement.role == Role::begin_immediate) &&
        transaction.is_read_only) {
      if (event.outcome.code == "SQLITE_READONLY" || event.outcome.code == "SQLITE_ERROR") continue;
      return fmt::format("{} returned {} in a read-only transaction; expected SQLITE_READONLY",
                         statement.text(), event.outcome.text());
    }
    if (is_write_event(event) && statement.uses_clock_or_random()) {
      const auto stamped = std::ranges::find(
          entry, statement.tag(), [](const Stamped& each) { return each.statement.tag(); });
      // Without an entry, what it wrote is unknown.
      if (stamped == entry.end() && event.outcome.is_ok()) return "";
      if (stamped != entry.end()) session_.set_stamp(stamped->time, stamped->seed);
    }
    std::string differs =
        compare(event, event.shown == Event::Shown::description ? session_.describe(statement.sql)
                                                                : session_.run(statement));
    if (!differs.empty()) return differs;
    const bool has_ended = &event == &transaction.events.back() &&
                           transaction.end != Transaction::End::open &&
                           transaction.end != Transaction::End::aborted;
    if (session_.is_autocommit() != has_ended)
      return fmt::format("after {}, the transaction must be {}", statement.text(),
                         has_ended ? "open" : "over");
  }
  return "";
}

std::string StreamReplay::try_at(std::size_t state, const Transaction& transaction,
                                 std::size_t count, std::span<const Stamped> entry) {
  load(state);
  const bool writes =
      !transaction.is_read_only &&
      std::ranges::any_of(std::span(transaction.events).first(count), is_write_event);
  std::string differs = run_events(transaction, count, entry);
  // On the wrong state, a write may have succeeded and committed.
  if (writes && session_.is_autocommit()) loaded_.reset();
  session_.roll_back();
  if (writes) forget_counters();
  return differs;
}

std::string StreamReplay::results_at(std::size_t state, const Transaction& transaction,
                                     std::size_t count) {
  load(state);
  std::string results;
  for (const Event& event : std::span(transaction.events).first(count))
    if (event.statement.role == Role::read && !event.statement.uses_clock_or_random() &&
        event.shown != Event::Shown::description && event.shown != Event::Shown::nothing)
      results += session_.run(event.statement).text();
  return results;
}

// Settings inside a transaction have no effect beyond it.
void StreamReplay::skip(const Transaction& transaction) {
  if (std::ranges::any_of(transaction.events, is_write_event)) forget_counters();
}

std::string StreamReplay::run(const Transaction& transaction, std::span<const Stamped> entry) {
  return run_events(transaction, transaction.events.size(), entry);
}

void StreamReplay::run_unseen(const Stamped& stamped) {
  session_.set_stamp(stamped.time, stamped.seed);
  session_.run(stamped.statement);
}

bool StreamReplay::end_entry() {
  if (!session_.is_autocommit()) return false;
  states_.files.push_back(session_.file());
  loaded_ = states_.newest();
  return true;
}

}  // namespace lockstep::sim::hrana
