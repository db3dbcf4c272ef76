#include "sim/features/sql/unit_oracle.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "sim/features/sql/random_sql.h"
#include "sim/features/transactions/oracles/stream_replay.h"
#include "sim/oracles/differential.h"

namespace lockstep::sim::generated {
namespace {

constexpr Rule kResultRule{"transaction differs from plain SQLite"};
constexpr Rule kClaimRule{"transaction outcome contradicts response"};
constexpr Rule kSessionRule{"session read misses what its client saw"};

std::vector<std::size_t> units_in(const wire::Command& command) {
  std::vector<std::size_t> numbers;
  for (const wire::Statement& each : command.statements) {
    const std::size_t at = each.sql.find(kUnitTag);
    if (at == std::string_view::npos) continue;
    const std::size_t number = std::stoul(std::string(each.sql.substr(at + kUnitTag.size())));
    if (numbers.empty() || numbers.back() != number) numbers.push_back(number);
  }
  return numbers;
}

bool has_met_full_disk(const sql::CommandResult& result) {
  constexpr std::string_view kFull = "database or disk is full";
  return result.error.contains(kFull) ||
         std::ranges::any_of(result.statements, [&](const sql::StatementResult& each) {
           const auto* const error = std::get_if<sql::SqlError>(&each.outcome);
           return error != nullptr && error->text.contains(kFull);
         });
}

// Runs the first `count` steps, and returns how the results differ from the client's, or "".
std::string replay(hrana::PlainSession& session, const Unit& unit, std::size_t count) {
  session.run({.sql = fmt::format("PRAGMA foreign_keys = {}", unit.foreign_keys)});
  session.set_last_rowid(0);
  std::string differs;
  std::vector<std::string> errors;
  for (const UnitStep& step : std::span(unit.steps).first(count)) {
    // READONLY is libSQL's addition to the syntax.
    hrana::Outcome outcome = step.statement.role == hrana::Role::begin_read_only
                                 ? session.run({.sql = "BEGIN"})
                                 : session.run(step.statement);
    // SQLite shows the column of the internal query that checks a STRICT table's rows.
    if (step.statement.sql.starts_with("ALTER")) outcome.columns.clear();
    // The last rowid may be that of an earlier unit of the stream.
    if (step.seen && unit.follows && session.last_rowid() == 0) outcome.rowid = step.seen->rowid;
    if (step.seen && step.seen->text() != outcome.text()) {
      const std::string got = step.seen->text();
      const std::string expected = outcome.text();
      const auto same =
          static_cast<std::size_t>(std::ranges::mismatch(got, expected).in1 - got.begin());
      const std::size_t from = same - std::min<std::size_t>(same, 50);
      differs = fmt::format("{:.100}\ngot      ...{:.100}\nexpected ...{:.100}", step.statement.sql,
                            got.substr(from), expected.substr(from));
      break;
    }
    if (outcome.is_ok()) continue;
    errors.push_back(outcome.message);
    if (unit.stops_at_error && (!step.seen || session.is_autocommit())) break;
  }
  session.roll_back();
  if (unit.errors && *unit.errors != errors)
    return fmt::format("it got the errors {}; expected {}", *unit.errors, errors);
  return differs;
}

class UnitOracle {
 public:
  UnitOracle(World& world, const Units& units) : world_(world), units_(units) {}

  void judge() {
    const LogIndex replayed = replay_log();
    const bool is_whole = replayed.value == world_.raft_oracle().committed().size();
    for (const Unit& unit : units_) {
      if (logged_.contains(unit.number) || world_.violations().any()) continue;
      if (is_whole)
        expect(kClaimRule, unit, unit.claim != Unit::Claim::committed,
               "it was acknowledged, but no committed entry holds it");
      judge_without_entry(unit, replayed);
    }
  }

 private:
  void expect(Rule rule, const Unit& unit, bool holds, const std::string& otherwise) {
    world_.violations().judged(rule);
    if (holds) return;
    std::string sql;
    for (const UnitStep& step : unit.steps) sql += fmt::format("{:.150}; ", step.statement.sql);
    world_.violations().report(
        world_.now(), rule,
        fmt::format("generated unit {}, with foreign_keys = {}: {}\nIts statements: {:.300}",
                    unit.number, unit.foreign_keys, otherwise, sql));
  }

  // Returns the last index that plain SQLite could follow.
  LogIndex replay_log() {
    session_.load(states_.files.front(), states_.staging);
    LogIndex index;
    for (const auto& entry : world_.raft_oracle().committed()) {
      index = index.next();
      for (const ExecutedWrite& write : world_.write_oracle().writes(index, entry.term)) {
        if (write.result.first_done != LogIndex{}) continue;
        const wire::Command command = wire::decode_command(write.command).value();
        for (const std::size_t number : units_in(command)) {
          if (!is_plenty(command.room) && has_met_full_disk(write.result) &&
              excluded("writes that hit a resource limit"))
            return index.prev();
          commit(units_.at(number), index);
        }
      }
    }
    return index;
  }

  void commit(const Unit& unit, LogIndex index) {
    const std::string at = fmt::format("at index {}, ", index.value);
    expect("commit not applied exactly once", unit, !effective_.contains(unit.number),
           at + "it ran again");
    const std::string differs = replay(session_, unit, unit.steps.size());
    expect(kResultRule, unit, differs.empty(), at + differs);
    logged_[unit.number] = states_.files.size();
    states_.files.push_back(session_.file());
    indexes_.push_back(index);
    const std::string before =
        std::exchange(rows_, session_.run({.sql = RandomSql::dump()}).text());
    if (rows_ != before) effective_.insert(unit.number);
    expect(kClaimRule, unit, unit.claim != Unit::Claim::no_effect || rows_ == before,
           at + "it changed rows, but its client was told that it had no effect");
    expect(unit.has_session_reads ? kSessionRule : kClaimRule, unit,
           index > unit.began && index <= unit.newest,
           fmt::format("{}it committed, but its client saw it begin after {} and end by {}", at,
                       unit.began.value, unit.newest.value));
  }

  // A transaction on the writer can see commits that are then lost. Only the reads before that, and
  // all that precedes a constraint error, are certain.
  void judge_without_entry(const Unit& unit, LogIndex replayed) {
    std::size_t on_snapshot = 0;
    std::size_t confirmed = 0;
    for (std::size_t i = 0; i < unit.steps.size(); ++i) {
      const UnitStep& step = unit.steps[i];
      if (!step.seen || step.newest > replayed) break;
      const hrana::Role role = step.statement.role;
      if (on_snapshot == i && (role == hrana::Role::read || role == hrana::Role::begin ||
                               role == hrana::Role::begin_read_only))
        ++on_snapshot;
      if (step.seen->code == "SQLITE_CONSTRAINT") confirmed = i + 1;
    }
    static_assert(excluded("results of write transactions that do not commit"));
    for (const std::size_t count : {on_snapshot, confirmed})
      if (count > 0) find_state(unit, count);
  }

  [[nodiscard]] std::size_t state_at(LogIndex index) const {
    return static_cast<std::size_t>(std::ranges::upper_bound(indexes_, index) - indexes_.begin());
  }

  void find_state(const Unit& unit, std::size_t count) {
    const LogIndex newest = std::max(unit.steps[count - 1].newest, unit.oldest);
    std::size_t oldest = state_at(unit.oldest);
    if (unit.follows && units_[unit.number - 1].claim == Unit::Claim::committed &&
        logged_.contains(unit.number - 1))
      oldest = std::max(oldest, logged_.at(unit.number - 1));
    std::string differs;
    for (std::size_t state = state_at(newest) + 1; state-- > oldest;) {
      session_.load(states_.files[state], states_.staging);
      const std::string found = replay(session_, unit, count);
      if (found.empty() || differs.empty()) differs = found;
      if (found.empty()) break;
    }
    expect(unit.has_session_reads ? kSessionRule : kResultRule, unit, differs.empty(),
           fmt::format("it matches no state from commit {} to {}; on that of index {}, {}",
                       unit.oldest.value, newest.value,
                       state_at(newest) == 0 ? 0 : indexes_[state_at(newest) - 1].value, differs));
  }

  World& world_;
  const Units& units_;
  hrana::States states_;           // The empty database, and the one after each unit in the log.
  std::vector<LogIndex> indexes_;  // Of those units.
  hrana::PlainSession session_{false};
  std::string rows_;                           // Of the newest state.
  std::map<std::size_t, std::size_t> logged_;  // The state after each unit in the log.
  std::set<std::size_t> effective_;            // The units that have changed rows.
};

}  // namespace

void judge_units(World& world, const Units& units) {
  UnitOracle(world, units).judge();
}

}  // namespace lockstep::sim::generated
