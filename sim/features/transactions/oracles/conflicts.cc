#include "sim/features/transactions/oracles/conflicts.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/features/transactions/oracles/iterated_tables.h"
#include "sim/features/transactions/oracles/seen_keys.h"

namespace lockstep::sim::hrana {
namespace {

// It differs from the time 0 of a first run in each field from the day to the millisecond.
constexpr WallTime kTimeOfRepeat{90'061'001};

// What one event does on a state, including what the client did not ask for.
struct Effect {
  SeenKeys::Run run;
  // The transaction's row changes so far, if the statement has drawn a key or a time.
  std::string final_changes = {};
};

// The lowest rowid that each draw can have had, by the numbers of its event and of the draw.
using LowestKeys = std::map<std::pair<std::size_t, std::size_t>, std::int64_t>;

struct Repeat {
  std::vector<Effect> effects;
  bool scans_overtaken_table = false;
};

// The transaction's first overtaken rowid in each table, by root page.
using Overtaken = std::map<std::uint32_t, std::int64_t>;

// Whether the statement looks up a value that an indexed column has in a row above `rowid`. In a
// unique index that needs no loop, but the manual counts it as a scan.
bool looks_up_higher_key(PlainSession& session, const Statement& statement, std::uint32_t table,
                         std::int64_t rowid) {
  const auto unquoted = [](const std::string& text) { return text.substr(1, text.size() - 2); };
  const Outcome indexed = session.run(
      {.sql = "SELECT t.name, c.name FROM sqlite_schema t, pragma_index_list(t.name) i, "
              "pragma_index_info(i.name) c WHERE c.seqno = 0 AND t.rootpage = " +
              std::to_string(table)});
  for (const auto& names : indexed.rows) {
    const std::string name = unquoted(names.at(0));
    const std::string column = unquoted(names.at(1));
    const std::string comparison = column + " = ";
    if (!statement.sql.contains(name) || !statement.sql.contains(comparison)) continue;
    const Outcome higher = session.run(
        {.sql = fmt::format("SELECT {} FROM {} WHERE rowid > {}", column, name, rowid)});
    for (const auto& row : higher.rows) {
      const auto matches = [&](const Argument& each) {
        return literal_of(each.value) == row.at(0);
      };
      if (statement.sql.contains(comparison + row.at(0)) ||
          std::ranges::any_of(statement.arguments, matches))
        return true;
    }
  }
  return false;
}

bool scans_any_of(PlainSession& session, const Statement& statement, const Overtaken& tables) {
  if (tables.empty()) return false;
  const std::set<std::uint32_t> iterated = iterated_tables(session, statement);
  return std::ranges::any_of(tables, [&](const auto& each) {
    return iterated.contains(each.first) ||
           looks_up_higher_key(session, statement, each.first, each.second);
  });
}

// Nullopt if one of the events depends on a rowid that the client has not seen. The states must be
// visited from the oldest on, with the same `lowest`.
std::optional<Repeat> repeat_at(States& states, const PlainSession& stream,
                                const Transaction& transaction, std::size_t state,
                                LowestKeys& lowest) {
  std::string changes;
  PlainSession session(stream.has_foreign_keys_by_default());
  session.inherit(stream);
  session.load(states.files[state], states.staging);
  session.trace_changes(changes);
  SeenKeys seen;
  Repeat repeat;
  Overtaken overtaken;
  for (const Event& event : transaction.events) {
    if (event.shown == Event::Shown::description) continue;
    if (event.shown == Event::Shown::nothing || !seen.can_replay(event.statement))
      return std::nullopt;
    session.set_stamp({}, {});
    Effect effect{.run = event.statement.role == Role::write
                             ? seen.run(session, event)
                             : SeenKeys::Run{.outcome = session.run(event.statement)}};
    if (effect.run.is_rowid_unknown) return std::nullopt;
    const std::string& sql = event.statement.sql;
    if (sql.contains(kClaimTable) || sql.contains(kChangingTable)) effect.run.was_taken = false;
    if (!effect.run.draws.empty() || sql.contains("'now'")) effect.final_changes = changes;
    for (std::size_t i = 0; i < effect.run.draws.size(); ++i) {
      const SeenKeys::Draw& draw = effect.run.draws[i];
      std::int64_t& key =
          lowest.try_emplace({repeat.effects.size(), i}, draw.natural).first->second;
      key = std::min(key, draw.natural);
      if (draw.seen.value_or(key) < draw.natural)
        overtaken.try_emplace(draw.table, draw.seen.value_or(key));
    }
    if (scans_any_of(session, event.statement, overtaken)) repeat.scans_overtaken_table = true;
    repeat.effects.push_back(std::move(effect));
  }
  for (const Statement& statement : transaction.conflicting)
    if (scans_any_of(session, statement, overtaken)) repeat.scans_overtaken_table = true;
  return repeat;
}

// No other write may take a rowid that the transaction has reserved.
bool has_lost_reserved_key(const Repeat& repeat) {
  return std::ranges::any_of(repeat.effects, [](const Effect& each) { return each.run.was_taken; });
}

bool effects_differ(const std::vector<Effect>& first, const std::vector<Effect>& later) {
  for (std::size_t i = 0; i < first.size(); ++i) {
    if (first[i].run.has_inserted != later[i].run.has_inserted) return true;
    if (later[i].run.was_taken) return false;
    if (first[i].run.outcome.text() != later[i].run.outcome.text() ||
        first[i].final_changes != later[i].final_changes)
      return true;
  }
  return false;
}

struct LockingRun {
  std::string outcomes;
  bool generates_key = false;
};

// Runs the transaction on a state with SQLite's own rowids. A client can ask for the last one after
// any statement. The statements on the writer get the time `clock`.
LockingRun run_locking_at(States& states, const PlainSession& stream,
                          const Transaction& transaction, std::size_t state, WallTime clock = {}) {
  PlainSession session(stream.has_foreign_keys_by_default());
  session.inherit(stream);
  session.load(states.files[state], states.staging);
  LockingRun run;
  const KeyChoice note_key = [&run](const NewKey& key) {
    run.generates_key = true;
    return key.natural();
  };
  for (const Event& event : transaction.events) {
    if (event.shown == Event::Shown::description) continue;
    session.set_stamp(event.is_on_writer ? clock : WallTime{}, {});
    run.outcomes += session.run(event.statement, note_key).text();
    run.outcomes += " " + std::to_string(session.last_rowid()) + "\n";
  }
  return run;
}

// A repeat gets the current time if any workload has written meanwhile, or if the leader cannot
// rule that out because it is new or has lost contact with the transaction's node.
bool may_get_new_time(const Transaction& transaction) {
  const Moment& began = transaction.began;
  const Moment& ended = transaction.ended;
  return began.appends != ended.appends || may_be_forgotten(began, ended);
}

Conflict find_locking_conflict(States& states, const PlainSession& stream,
                               const Transaction& transaction, std::size_t matching,
                               std::size_t newest) {
  // Plain SQLite cannot reproduce a statement that has failed for lack of a resource.
  if (std::ranges::count(transaction.events, Event::Shown::nothing, &Event::shown) > 0)
    return Conflict::unknown;
  const LockingRun first = run_locking_at(states, stream, transaction, matching);
  const WallTime clock = may_get_new_time(transaction) ? kTimeOfRepeat : WallTime{};
  bool generates_key = false;
  for (std::size_t state = matching; state <= newest; ++state) {
    const LockingRun repeat = run_locking_at(states, stream, transaction, state, clock);
    if (repeat.outcomes != first.outcomes) return Conflict::real;
    generates_key = generates_key || repeat.generates_key;
  }
  // Its keys skip those that open concurrent transactions have reserved, which no state shows.
  const bool may_skip = transaction.began.reserving_steps != transaction.ended.reserving_steps;
  return generates_key && may_skip ? Conflict::unknown : Conflict::needless;
}

Conflict find_concurrent_conflict(States& states, const PlainSession& stream,
                                  const Transaction& transaction, std::size_t matching,
                                  std::size_t newest) {
  LowestKeys lowest;
  const auto first = repeat_at(states, stream, transaction, matching, lowest);
  if (!first) return Conflict::unknown;
  // A transaction that the leader does not know gets new keys, which skip those of others.
  if (!lowest.empty() && may_be_forgotten(transaction.began, transaction.ended))
    return Conflict::unknown;
  if (first->scans_overtaken_table && !has_lost_reserved_key(*first)) return Conflict::real;
  for (std::size_t state = matching + 1; state <= newest; ++state) {
    const auto later = repeat_at(states, stream, transaction, state, lowest);
    if (!later) return Conflict::unknown;
    if (effects_differ(first->effects, later->effects) ||
        (later->scans_overtaken_table && !has_lost_reserved_key(*later)))
      return Conflict::real;
  }
  return Conflict::needless;
}

}  // namespace

Conflict find_conflict(States& states, const PlainSession& stream, const Transaction& transaction,
                       std::size_t matching, std::size_t newest) {
  if (transaction.may_be_locking()) {
    const Conflict conflict = find_locking_conflict(states, stream, transaction, matching, newest);
    // If the mode has changed meanwhile, a cause in either mode is enough.
    if (conflict != Conflict::needless || !transaction.may_be_concurrent()) return conflict;
  }
  return find_concurrent_conflict(states, stream, transaction, matching, newest);
}

}  // namespace lockstep::sim::hrana
