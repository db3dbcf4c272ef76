#include "sim/features/transactions/oracles/stream_replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/differential.h"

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

void StreamReplay::inherit(const StreamReplay& other, bool forgets_rowid) {
  session_.inherit(other.session_);
  knows_counters_ = false;
  if (forgets_rowid) forget_counters();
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
    // Reads of the time or of random numbers are compared only by their number of rows. So are such
    // writes in a transaction that does not commit. That transaction is compared only until a
    // statement depends on a rowid that its client has not seen, and changes() is not compared
    // after it. A statement whose result exceeds the response limit is only checked to have
    // succeeded.
    if (is_unpredictable && seen.rows.size() == expected.rows.size() &&
        excluded("unseen values in transactions"))
      seen.rows = expected.rows;
    if (expected.rowid == std::to_string(kUnknownRowid)) expected.rowid = seen.rowid;
  }
  const std::string got = seen.text();
  const std::string right = expected.text();
  return got == right ? "" : fmt::format("{}: {}", statement.text(), difference(got, right));
}

Outcome StreamReplay::run_stamped(const Statement& statement, const Stamped& stamped) {
  if (statement.uses_clock_or_random()) session_.set_stamp(stamped.time, stamped.seed);
  if (stamped.keys.empty()) return session_.run(statement);
  ReportedKeys keys(stamped.keys);
  Outcome outcome = session_.run(statement, [&](const NewKey& key) {
    const std::int64_t rowid = keys(key);
    if (rowid != key.natural()) has_used_reported_key_ = true;
    return rowid;
  });
  if (const std::string objection = keys.objection(); key_objection_.empty() && !objection.empty())
    key_objection_ = statement.text() + " " + objection;
  return outcome;
}

Outcome StreamReplay::run_write(const Transaction& transaction, const Event& event,
                                std::span<const Stamped> entry, SeenKeys& seen) {
  const Statement& statement = event.statement;
  const auto stamped = std::ranges::find(entry, statement.tag(),
                                         [](const Stamped& each) { return each.statement.tag(); });
  if (stamped != entry.end()) {
    // The client has not seen the end of an open transaction, nor what was suspended by then.
    if (transaction.may_skip_keys() || transaction.end == Transaction::End::open)
      return run_stamped(statement, *stamped);
    if (statement.uses_clock_or_random()) session_.set_stamp(stamped->time, stamped->seed);
    return session_.run(statement);
  }
  Outcome outcome;
  if (transaction.may_skip_keys() && entry.empty()) {
    SeenKeys::Run run = seen.run(session_, event);
    outcome = std::move(run.outcome);
    if (run.is_rowid_unknown) forget_counters();
    if (run.is_rowid_unknown && !outcome.rowid.empty())
      outcome.rowid = std::to_string(kUnknownRowid);
  } else {
    outcome = session_.run(statement);
  }
  if (statement.uses_clock_or_random() && outcome.is_ok() &&
      excluded("unseen values in transactions")) {
    seen.forget_events();
    if (outcome.rows.size() == event.outcome.rows.size()) outcome.rows = event.outcome.rows;
  }
  return outcome;
}

std::string StreamReplay::run_events(const Transaction& transaction, std::size_t count,
                                     std::span<const Stamped> entry) {
  SeenKeys seen;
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
    if (!seen.can_replay(statement) && excluded("unseen values in transactions")) return "";
    std::string differs =
        compare(event, event.shown == Event::Shown::description ? session_.describe(statement.sql)
                       : is_write_event(event) ? run_write(transaction, event, entry, seen)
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

// Settings inside a transaction have no effect beyond it.
void StreamReplay::skip(const Transaction& transaction) {
  if (std::ranges::any_of(transaction.events, is_write_event)) forget_counters();
}

void StreamReplay::begin_entry() {
  load(states_.newest());
  has_used_reported_key_ = false;
  autoincrement_before_ = session_.rowids(kAutoincrementTable);
}

std::string StreamReplay::run(const Transaction& transaction, std::span<const Stamped> entry) {
  return run_events(transaction, transaction.events.size(), entry);
}

void StreamReplay::run_unseen(const Stamped& stamped) {
  run_stamped(stamped.statement, stamped);
}

void StreamReplay::check_autoincrement() {
  for (const std::int64_t rowid : session_.rowids(kAutoincrementTable)) {
    const bool is_new = states_.autoincrement_keys.insert(rowid).second;
    if (!is_new && !autoincrement_before_.contains(rowid) && key_objection_.empty())
      key_objection_ = fmt::format(
          "a new row of {} has the rowid {} of a deleted one, in spite of AUTOINCREMENT",
          kAutoincrementTable, rowid);
  }
}

bool StreamReplay::end_entry() {
  if (!session_.is_autocommit()) return false;
  check_autoincrement();
  states_.files.push_back(session_.file());
  loaded_ = states_.newest();
  return true;
}

}  // namespace lockstep::sim::hrana
