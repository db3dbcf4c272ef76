#include "sim/judges/hrana/conflicts.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "sim/judges/hrana/seen_keys.h"

namespace lockstep::sim::hrana {
namespace {

// All that the events return on a state, including what the client did not ask for. Nullopt if one
// of them depends on a rowid that the client has not seen.
std::optional<std::vector<SeenKeys::Run>> outcomes_at(States& states, const PlainSession& stream,
                                                      const Transaction& transaction,
                                                      std::size_t state) {
  PlainSession session(stream.has_foreign_keys_by_default());
  session.inherit(stream);
  session.load(states.files[state], states.staging);
  SeenKeys seen;
  std::vector<SeenKeys::Run> runs;
  for (const Event& event : transaction.events) {
    if (event.shown == Event::Shown::description) continue;
    if (event.shown == Event::Shown::nothing || !seen.can_replay(event.statement))
      return std::nullopt;
    session.set_stamp({}, {});
    runs.push_back(event.statement.role == Role::write
                       ? seen.run(session, event)
                       : SeenKeys::Run{.outcome = session.run(event.statement)});
    if (runs.back().is_rowid_unknown) return std::nullopt;
    const std::string& sql = event.statement.sql;
    const bool may_be_taken = may_change_leader(transaction.began, transaction.ended) ||
                              sql.contains(kClaimTable) || sql.contains(kChangingTable);
    if (may_be_taken) runs.back().was_taken = false;
  }
  return runs;
}

bool outcomes_differ(const std::vector<SeenKeys::Run>& first,
                     const std::vector<SeenKeys::Run>& later) {
  for (std::size_t i = 0; i < first.size(); ++i) {
    if (first[i].has_inserted != later[i].has_inserted) return true;
    if (later[i].was_taken) return false;
    if (first[i].outcome.text() != later[i].outcome.text()) return true;
  }
  return false;
}

// The same with SQLite's own rowids. A client can ask for the last one after any statement.
std::string locking_outcomes_at(States& states, const PlainSession& stream,
                                const Transaction& transaction, std::size_t state) {
  PlainSession session(stream.has_foreign_keys_by_default());
  session.inherit(stream);
  session.load(states.files[state], states.staging);
  std::string outcomes;
  for (const Event& event : transaction.events) {
    if (event.shown == Event::Shown::description) continue;
    session.set_stamp({}, {});
    outcomes += session.run(event.statement).text();
    outcomes += " " + std::to_string(session.last_rowid()) + "\n";
  }
  return outcomes;
}

// Whether a repeat of a locking transaction can differ for a reason that no state shows: the clock
// has advanced after another workload's write, or concurrent transactions have reserved rowids.
bool has_hidden_input(const Transaction& transaction) {
  return std::ranges::any_of(transaction.events, [&](const Event& event) {
    return (event.is_on_writer && event.statement.sql.contains("'now'")) ||
           (event.statement.role == Role::write && transaction.ended.concurrent_steps > 0);
  });
}

Conflict find_locking_conflict(States& states, const PlainSession& stream,
                               const Transaction& transaction, std::size_t matching,
                               std::size_t newest) {
  if (has_hidden_input(transaction) ||
      std::ranges::count(transaction.events, Event::Shown::nothing, &Event::shown) > 0)
    return Conflict::unknown;
  const std::string first = locking_outcomes_at(states, stream, transaction, matching);
  for (std::size_t state = matching + 1; state <= newest; ++state)
    if (locking_outcomes_at(states, stream, transaction, state) != first) return Conflict::real;
  return Conflict::needless;
}

}  // namespace

Conflict find_conflict(States& states, const PlainSession& stream, const Transaction& transaction,
                       std::size_t matching, std::size_t newest) {
  if (transaction.may_be_locking())
    return find_locking_conflict(states, stream, transaction, matching, newest);
  const auto first = outcomes_at(states, stream, transaction, matching);
  if (!first) return Conflict::unknown;
  for (std::size_t state = matching + 1; state <= newest; ++state) {
    const auto later = outcomes_at(states, stream, transaction, state);
    if (!later) return Conflict::unknown;
    if (outcomes_differ(*first, *later)) return Conflict::real;
  }
  return Conflict::needless;
}

}  // namespace lockstep::sim::hrana
