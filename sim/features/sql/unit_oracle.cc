#include "sim/features/sql/unit_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "sim/features/sql/db_response.h"
#include "sim/features/sql/plain_run.h"
#include "sim/features/transactions/oracles/stream_replay.h"
#include "sim/oracles/differential.h"

namespace lockstep::sim::generated {
namespace {

constexpr Rule kResultRule{"transaction differs from plain SQLite"};
constexpr Rule kWriteRule{"write result differs from plain SQLite"};
constexpr Rule kQueryRule{"query result differs from plain SQLite"};
constexpr Rule kClaimRule{"transaction outcome contradicts response"};
constexpr Rule kSessionRule{"session read misses what its client saw"};
constexpr sql::Counters kUnknownCounters{kUnknownCounter, kUnknownCounter};

std::vector<std::size_t> units_in(const ExecutedWrite& write) {
  const std::string& command = write.command;
  // The schema of a loaded file has tags too.
  if (!wire::is_of_kind(command, wire::CommandKind::execute) &&
      !wire::is_of_kind(command, wire::CommandKind::request))
    return {};
  std::vector<std::size_t> numbers;
  for (std::size_t at = command.find(kUnitTag); at != std::string::npos;
       at = command.find(kUnitTag, at + 1)) {
    const std::size_t number = std::stoul(command.substr(at + kUnitTag.size(), 10));
    if (numbers.empty() || numbers.back() != number) numbers.push_back(number);
  }
  return numbers;
}

// Whether the request or one of its statements has an error that contains `text`.
bool has_error(const sql::CommandResult& result, std::string_view text = "") {
  return (!result.error.empty() && result.error.contains(text)) ||
         std::ranges::any_of(result.statements, [&](const sql::StatementResult& each) {
           const auto* const error = std::get_if<sql::SqlError>(&each.outcome);
           return error != nullptr && error->text.contains(text);
         });
}

bool changes_schema(const Unit& unit) {
  const auto is_ddl = [](const hrana::Statement& each) {
    return each.sql.contains("CREATE ") || each.sql.contains("DROP ") ||
           each.sql.contains("ALTER ");
  };
  return unit.request ? std::ranges::any_of(unit.request->texts, is_ddl)
                      : std::ranges::any_of(unit.steps, is_ddl, &UnitStep::statement);
}

std::string statements_of(const Unit& unit) {
  std::string text = unit.request ? unit.request->target() + " " : "";
  for (const hrana::Statement& each : unit.request ? unit.request->texts : unit.setup)
    text += each.text() + "; ";
  for (const UnitStep& step : unit.steps) text += step.statement.text() + "; ";
  const std::string shown = fmt::format("{:.900}", text);
  return shown == text ? text : shown + "...";
}

// A stream with TEMP objects runs all statements of a transaction on the writer.
bool reads_on_writer(const Unit& unit) {
  return unit.steps.front().statement.begins() && !unit.setup.empty() &&
         unit.setup.back().sql.starts_with("CREATE");
}

// The real client has reported ALREADY_COMMITTED.
bool has_lost_response(const Unit& unit) {
  return unit.counters && unit.claim == Unit::Claim::committed && !unit.steps.back().seen;
}

// The real client has reported the success of a transaction's COMMIT, for which it may have asked
// that no entry be written.
bool may_have_committed_empty(const Unit& unit) {
  const auto uses_writer = [](const UnitStep& step) {
    const hrana::Role role = step.statement.role;
    return role == hrana::Role::write || role == hrana::Role::begin_immediate;
  };
  return unit.counters && unit.acknowledged != TimePoint{} &&
         unit.steps.back().statement.role == hrana::Role::commit && unit.steps.back().seen &&
         std::ranges::any_of(unit.steps, uses_writer);
}

bool is_query_only(const Unit& unit) {
  return std::ranges::any_of(
      unit.setup, [](const hrana::Statement& each) { return each.sql == "PRAGMA query_only=1"; });
}

// Removes the descriptions, the counts of changes and the rowids of failures from the first `count`
// steps.
Unit with_results_only(Unit unit, std::size_t count) {
  for (std::size_t i = count; i-- > 0;) {
    UnitStep& step = unit.steps[i];
    if (step.is_described)
      unit.steps.erase(unit.steps.begin() + static_cast<std::ptrdiff_t>(i));
    else if (step.seen && step.seen->has_failed())
      step.seen->counters.clear();
    else if (step.seen && step.seen->counters.size() > 1)
      step.seen->counters.resize(1);
  }
  return unit;
}

class UnitOracle {
 public:
  UnitOracle(World& world, const Units& units, const StatementList& contents)
      : world_(world), units_(units), contents_(contents) {}

  void judge() {
    const LogIndex replayed = replay_log();
    const bool is_whole = replayed.value == world_.raft_oracle().committed().size();
    for (const Unit& unit : units_) {
      if (logged_.contains(unit.number) || world_.violations().any()) continue;
      if (is_whole && has_lost_response(unit) && excluded("errors that are too long to be stored"))
        judge_stored_error(unit);
      else if (is_whole && may_have_committed_empty(unit))
        judge_empty_commit(unit);
      else if (is_whole)
        expect(kClaimRule, unit, unit.claim != Unit::Claim::committed,
               "it was acknowledged, but no committed entry holds it");
      if (!unit.request)
        judge_without_entry(unit, replayed);
      else if (!unit.response.empty() && unit.newest <= replayed)
        judge_read(unit, *unit.request);
    }
  }

 private:
  void expect(PlacedRule rule, const Unit& unit, bool holds, const std::string& otherwise) {
    world_.violations().judged(rule);
    if (holds) return;
    world_.violations().report(
        world_.now(), rule,
        fmt::format("generated unit {}, with foreign_keys = {}: {}\nIts statements: {}",
                    unit.number, unit.foreign_keys, otherwise, statements_of(unit)));
  }

  [[nodiscard]] std::string at_index(std::string_view text) const {
    return fmt::format("at index {}, {}", index_.value, text);
  }

  // Returns the last index that plain SQLite could follow.
  LogIndex replay_log() {
    for (const auto& entry : world_.raft_oracle().committed()) {
      index_ = index_.next();
      const auto writes = world_.write_oracle().writes(index_, entry.term);
      for (const ExecutedWrite& write : writes)
        if (!replay(write, writes.size())) return index_.prev();
    }
    return index_;
  }

  // Returns false if the effect of the write is unknown.
  bool replay(const ExecutedWrite& write, std::size_t writes_in_entry) {
    const wire::Command command = wire::decode_command(write.command).value();
    const std::vector<std::size_t> numbers = units_in(write);
    if (write.is_of_stream) {
      for (const std::size_t number : numbers) {
        const Unit& unit = units_.at(number);
        expect(kClaimRule, unit, !unit.commits_alone || writes_in_entry == 1,
               at_index("it shared its commit, although it is a transaction or has own-commit"));
        replay_stream(unit, write);
      }
      return true;
    }
    const sql::Counters counters = std::exchange(counters_, kUnknownCounters);
    if (numbers.empty() || write.result.first_done != LogIndex{}) return true;
    if (!is_plenty(command.room) && has_error(write.result, "database or disk is full") &&
        excluded("writes that hit a resource limit"))
      return false;
    // If a refused request has had an effect, later reads differ.
    if (!write.result.error.empty() && !is_error_of_statements(write.result.error)) return true;
    const Unit& unit = units_.at(numbers.front());
    const DbRequest& request = unit.request.value();
    if (request.route == DbRequest::Route::queue) {
      replay_queued(numbers, write, command.statements.size() > request.texts.size());
    } else {
      expect(kClaimRule, unit, !request.own_commit || writes_in_entry == 1,
             at_index("it shared its commit in spite of the option own-commit"));
      replay_request(unit, write, counters);
    }
    judge_time(unit, command.stamp);
    return true;
  }

  void judge_time(const Unit& unit, WallTime stamp) {
    if (unit.claim == Unit::Claim::committed)
      world_.write_oracle().judge_time(at_index(fmt::format("generated unit {}", unit.number)),
                                       stamp, unit.sent, unit.acknowledged);
  }

  // Plain SQLite has run each statement with the time of its stamp.
  void judge_fixed_time(const Unit& unit, const ExecutedWrite& write) {
    std::set<std::int64_t> times;
    for (const StreamStatement& each : write.statements) {
      const std::string_view sql = wire::first_sql_of(each.command);
      if (sql.contains(unit.tag()) && !sql.starts_with("COMMIT") && !sql.starts_with("END"))
        times.insert(wire::decode_command(each.command).value().stamp.unix_ms);
    }
    expect("time advanced in a transaction", unit, times.size() <= 1,
           at_index(fmt::format("its statements have {} different times", times.size())));
  }

  // A node that repeats a transaction on a newer state compares only the results of its statements.
  // A description, or the counts of changes after a step, may therefore be those of an earlier
  // state that the transaction can have seen. `newest` is the last of these that was committed.
  StreamRun run_on_writer(const std::string& file, std::size_t newest, const Unit& unit,
                          std::size_t count, std::span<const StreamStatement> observed) {
    StreamRun run = run_steps(file, states_.staging, unit, count, observed);
    const bool can_be_repeated = unit.steps.size() > 1 || unit.commits_in_further_step;
    if (!run.unvalidated_step || !can_be_repeated) return run;
    const std::size_t at = *run.unvalidated_step;
    // The earlier steps have passed, but each may have run on yet another state.
    const Unit probe = with_results_only(unit, at);
    const std::size_t probed = at + 1 - (unit.steps.size() - probe.steps.size());
    const auto matches = [&](std::size_t state) {
      return run_steps(states_.files[state], states_.staging, probe, probed, observed)
          .difference.empty();
    };
    bool is_earlier = false;
    for (std::size_t state = state_at(unit.oldest); state <= newest && !is_earlier; ++state)
      is_earlier = matches(state) && excluded("descriptions and counts of changes before a repeat");
    if (!is_earlier && !may_see_lost_write(unit, unit.steps[at])) return run;
    const Unit rest = with_results_only(unit, at + 1);
    return run_on_writer(file, newest, rest, count - (unit.steps.size() - rest.steps.size()),
                         observed);
  }

  // Whether a leader that ran during the unit had proposed another unit that began before the
  // step's response, in an entry that was never committed.
  [[nodiscard]] bool may_see_lost_write(const Unit& unit, const UnitStep& step) const {
    const auto& committed = world_.raft_oracle().committed();
    const auto is_earlier = [&](std::size_t number) {
      return number != unit.number && units_.at(number).began <= step.newest;
    };
    for (const auto& [position, writes] : world_.write_oracle().all_writes()) {
      const auto [index, term] = position;
      if (index.value > committed.size() || committed[index.value - 1].term == term) continue;
      if (!world_.write_oracle().leader_clocks().has_led_since(term, unit.sent)) continue;
      for (const ExecutedWrite& write : writes)
        if (std::ranges::any_of(units_in(write), is_earlier))
          return excluded("descriptions and counts of changes after a lost write");
    }
    return false;
  }

  void replay_stream(const Unit& unit, const ExecutedWrite& write) {
    StreamRun run = run_on_writer(states_.files.back(), states_.newest(), unit, unit.steps.size(),
                                  write.statements);
    expect(kResultRule, unit, run.difference.empty(), at_index(run.difference));
    if (unit.needs_previous &&
        units_[unit.number - 1].steps.front().statement.role == hrana::Role::write)
      expect(kResultRule, unit, succeeded_.contains(unit.number - 1),
             at_index("it ran although the previous statement of its sequence had not succeeded"));
    if (!run.has_failed) succeeded_.insert(unit.number);
    for (const StreamStatement& each : write.statements)
      if (each.command.contains("'now'") && each.command.contains(unit.tag()))
        judge_time(unit, wire::decode_command(each.command).value().stamp);
    if (unit.wants_fixed_time) judge_fixed_time(unit, write);
    commit(unit, std::move(run.file));
  }

  void replay_request(const Unit& unit, const ExecutedWrite& write, const sql::Counters& counters) {
    const DbRequest& request = unit.request.value();
    expect(kClaimRule, unit, request.flaw.empty(), at_index("it ran although " + request.flaw));
    // Only a transaction has a db_timeout.
    if (request.db_timeout_ns > 0 && has_error(write.result, " timeout") &&
        excluded("writes that hit a resource limit")) {
      expect(kWriteRule, unit, unit.response.empty() || unit.response.contains(" timeout"),
             at_index("it timed out, but its client got " + unit.response));
      return commit(unit, states_.files.back());
    }
    RequestRun run = run_write(states_.files.back(), request, unit.foreign_keys, counters, write);
    counters_ = run.counters;
    judge_response(unit, run.result);
    commit(unit, std::move(run.file));
  }

  // The requests of a batch are one transaction. If that fails, the queue sends them again.
  void replay_queued(const std::vector<std::size_t>& numbers, const ExecutedWrite& write,
                     bool is_batch) {
    if (is_batch && has_error(write.result)) return;
    const Unit& first = units_.at(numbers.front());
    DbRequest batch{.transaction = is_batch || first.request.value().transaction ||
                                   world_.swarm().write_queue.transaction,
                    .noparse = true};
    for (const std::size_t number : numbers)
      for (const hrana::Statement& text : units_.at(number).request.value().texts)
        batch.texts.push_back(text);
    const RequestRun run = run_write(states_.files.back(), batch, first.foreign_keys, {}, write);
    for (const std::size_t number : numbers) {
      const Unit& unit = units_[number];
      expect(kWriteRule, unit, !is_batch || !may_affect_batch(unit.request.value()),
             at_index("it shared a batch, although it has a PRAGMA, a savepoint or a TEMP object"));
      judge_response(unit, run.result);
      commit(unit, run.file);
    }
  }

  static bool may_affect_batch(const DbRequest& request) {
    return std::ranges::any_of(request.texts, [](const hrana::Statement& text) {
      return text.sql.contains("PRAGMA") || text.sql.contains("SAVEPOINT") ||
             text.sql.contains("CREATE TEMP");
    });
  }

  void judge_response(const Unit& unit, const sql::CommandResult& result) {
    if (unit.response.empty()) return;
    const std::string differs = compare_response(unit.request.value(), unit.response, result).text;
    expect(kWriteRule, unit, differs.empty(), at_index(differs));
    if (result.error.empty())
      expect(kClaimRule, unit, unit.reported == index_,
             at_index(fmt::format("it committed, but its raft_index is {}", unit.reported.value)));
  }

  std::string contents_of(const std::string& file) {
    hrana::PlainSession session(false);
    session.load(file, states_.staging);
    std::string text;
    for (const hrana::Statement& query : contents_) text += session.run(query).text();
    return text;
  }

  bool has_changed(std::size_t state) {
    return contents_of(states_.files[state]) != contents_of(states_.files[state - 1]);
  }

  void commit(const Unit& unit, std::string file) {
    expect("commit not applied exactly once", unit,
           !logged_.contains(unit.number) || !has_changed(logged_.at(unit.number)),
           at_index("it ran again"));
    states_.files.push_back(std::move(file));
    logged_[unit.number] = states_.newest();
    indexes_.push_back(index_);
    expect(kClaimRule, unit, unit.claim != Unit::Claim::no_effect || !has_changed(states_.newest()),
           at_index("it changed rows, but its client was told that it had no effect"));
    expect(unit.has_session_reads ? kSessionRule : kClaimRule, unit,
           index_ > unit.began && index_ <= unit.newest,
           at_index(fmt::format("it committed, but its client saw it begin after {} and end by {}",
                                unit.began.value, unit.newest.value)));
  }

  [[nodiscard]] std::size_t state_at(LogIndex index) const {
    return static_cast<std::size_t>(std::ranges::upper_bound(indexes_, index) - indexes_.begin());
  }

  // Tries the states from that of `newest` back to `oldest`, until `compare` finds no difference.
  void find_state(PlacedRule rule, const Unit& unit, std::size_t oldest, LogIndex newest,
                  const std::function<std::string(const std::string& file)>& compare) {
    std::string differs;
    for (std::size_t state = state_at(newest) + 1; state-- > oldest;) {
      if (!differs.empty() && states_.files[state] == states_.files[state + 1]) continue;
      const std::string found = compare(states_.files[state]);
      if (found.empty() || differs.empty()) differs = found;
      if (found.empty()) break;
    }
    expect(rule, unit, differs.empty(),
           fmt::format("it matches no state from commit {} to {}; on that of index {}, {}",
                       unit.oldest.value, newest.value,
                       state_at(newest) == 0 ? 0 : indexes_[state_at(newest) - 1].value, differs));
  }

  // Without ?transaction, each statement may see another state.
  void judge_read(const Unit& unit, const DbRequest& request) {
    if (request.db_timeout_ns > 0 && unit.response.contains("query timeout") &&
        excluded("reads that hit a resource limit"))
      return;
    ResponseDifference rest;
    const auto compare = [&](const std::string& file) {
      const std::size_t first = request.transaction ? 0 : rest.result;
      rest = compare_response(request, unit.response, run_read(file, request, unit.foreign_keys),
                              first);
      // A node with an empty disk follows its own -fk until it learns the cluster's setting.
      if (!rest.text.empty() && unit.oldest == LogIndex{} && file == states_.files.front())
        rest = compare_response(request, unit.response, run_read(file, request, !unit.foreign_keys),
                                request.transaction ? 0 : rest.result);
      return !request.transaction && rest.result > first ? "" : rest.text;
    };
    do {
      find_state(kQueryRule, unit, state_at(unit.oldest), unit.newest, compare);
    } while (!rest.text.empty() && !world_.violations().any());
  }

  // With a small limit on stored responses, even one that holds only an error is not stored, and a
  // repeat gets ALREADY_COMMITTED. A unit without an entry must then fail on plain SQLite.
  void judge_stored_error(const Unit& unit) {
    find_state(kClaimRule, unit, state_at(unit.oldest), unit.newest, [&](const std::string& file) {
      const bool fails = run_steps(file, states_.staging, unit, unit.steps.size(), {}).has_failed;
      return fails ? "" : "it succeeds, and was reported as committed, but no entry holds it";
    });
  }

  // All its results must be those of one committed state, which it must leave as it is.
  void judge_empty_commit(const Unit& unit) {
    const auto compare = [&](const std::string& file) -> std::string {
      const StreamRun run = run_on_writer(file, state_at(unit.newest), unit, unit.steps.size(), {});
      if (!run.difference.empty()) return run.difference;
      const bool changes = run.file != file && contents_of(run.file) != contents_of(file);
      return changes ? "it changes rows, and was acknowledged, but no committed entry holds it"
                     : "";
    };
    find_state("empty commit not linearizable", unit, state_at(unit.oldest), unit.newest, compare);
  }

  // A transaction on the writer can see commits that are then lost. Only the reads before that, and
  // all that precedes a constraint error, are certain.
  void judge_without_entry(const Unit& unit, LogIndex replayed) {
    std::size_t on_snapshot = 0;
    std::size_t confirmed = 0;
    for (std::size_t i = 0; i < unit.steps.size(); ++i) {
      const UnitStep& step = unit.steps[i];
      if (!step.seen || step.newest > replayed) break;
      if (has_leader_inputs(step.statement) && !step.is_described) break;
      const hrana::Role role = step.statement.role;
      const bool follows_snapshot_reads = on_snapshot == i;
      if (follows_snapshot_reads && !reads_on_writer(unit) &&
          (role == hrana::Role::read || role == hrana::Role::begin ||
           role == hrana::Role::begin_read_only))
        ++on_snapshot;
      // No lost commit can explain a refusal to write. But with query_only, the refusal comes from
      // the writer, and waits neither for the commit of its schema nor for those that earlier steps
      // have seen.
      const bool is_refused = step.seen->code == "SQLITE_READONLY" &&
                              (!is_query_only(unit) ||
                               (follows_snapshot_reads && !may_see_uncommitted_schema(unit, step)));
      if (step.seen->code == "SQLITE_CONSTRAINT" || is_refused) confirmed = i + 1;
    }
    // The results of a transaction that does not commit may include rows of a write that a leader
    // proposed and then lost.
    static_assert(excluded("results of write transactions that do not commit"));
    for (const std::size_t count : {on_snapshot, confirmed})
      if (count > 0) judge_steps(unit, count, count > on_snapshot);
  }

  // Whether a leader that ran during the unit had proposed a schema change which was not committed
  // by the step's response. A lost proposal is gone when its leader steps down.
  [[nodiscard]] bool may_see_uncommitted_schema(const Unit& unit, const UnitStep& step) const {
    const auto& committed = world_.raft_oracle().committed();
    const auto is_earlier_change = [&](std::size_t number) {
      return units_.at(number).began <= step.newest && changes_schema(units_[number]);
    };
    for (const auto& [position, writes] : world_.write_oracle().all_writes()) {
      const auto [index, term] = position;
      if (index <= step.newest && committed[index.value - 1].term == term) continue;
      if (!world_.write_oracle().leader_clocks().has_led_since(term, unit.sent)) continue;
      for (const ExecutedWrite& write : writes)
        if (std::ranges::any_of(units_in(write), is_earlier_change))
          return excluded("refusals under query_only beside an uncommitted schema change");
    }
    return false;
  }

  void judge_steps(const Unit& unit, std::size_t count, bool is_on_writer) {
    std::size_t oldest = state_at(unit.oldest);
    if (unit.follows && units_[unit.number - 1].claim == Unit::Claim::committed &&
        logged_.contains(unit.number - 1))
      oldest = std::max(oldest, logged_.at(unit.number - 1));
    const LogIndex newest = std::max(unit.steps[count - 1].newest, unit.oldest);
    const auto compare = [&](const std::string& file) {
      return is_on_writer ? run_on_writer(file, state_at(newest), unit, count, {}).difference
                          : run_steps(file, states_.staging, unit, count, {}).difference;
    };
    find_state(unit.has_session_reads ? kSessionRule : kResultRule, unit, oldest, newest, compare);
  }

  World& world_;
  const Units& units_;
  const StatementList& contents_;
  LogIndex index_;                 // The entry that is being replayed.
  hrana::States states_;           // The empty database, and the one after each unit in the log.
  std::vector<LogIndex> indexes_;  // Of those units.
  sql::Counters counters_ = kUnknownCounters;  // All requests to /db/ share them.
  std::map<std::size_t, std::size_t> logged_;  // The state after each unit in the log.
  std::set<std::size_t> succeeded_;            // The units of streams that ended without an error.
};

}  // namespace

void judge_units(World& world, const Units& units, const StatementList& contents) {
  UnitOracle(world, units, contents).judge();
}

}  // namespace lockstep::sim::generated
