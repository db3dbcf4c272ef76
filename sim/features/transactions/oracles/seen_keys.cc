#include "sim/features/transactions/oracles/seen_keys.h"

#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim::hrana {

SeenKeys::Run SeenKeys::run(PlainSession& session, const Event& event) {
  constexpr std::int64_t kNoInsert = -2;
  const Statement& statement = event.statement;
  const std::uint32_t trigger_table =
      statement.sql.contains(kEventTable) ? 0 : session.root_page(kEventTable);
  std::optional<std::int64_t> seen;
  if (!event.outcome.rowid.empty()) seen = std::strtoll(event.outcome.rowid.c_str(), nullptr, 10);

  const std::int64_t before = session.last_rowid();
  if (statement.inserts() && !statement.sql.contains("last_insert_rowid"))
    session.set_last_rowid(kNoInsert);
  unsigned generated = 0;
  bool is_taken = false;
  std::vector<Draw> draws;
  Run run{.outcome = session.run(statement, [&](const NewKey& key) {
    draws.push_back({.table = key.table(), .natural = key.natural()});
    if (key.table() == trigger_table) {
      are_events_unknown_ = true;
      return key.natural();
    }
    if (++generated > 1 || !seen) return key.natural();
    is_taken = !key.is_free(*seen);
    return is_taken ? key.natural() : *seen;
  })};
  run.has_inserted = generated > 0 && session.last_rowid() != kNoInsert;
  if (session.last_rowid() == kNoInsert) {
    session.set_last_rowid(before);
    if (!run.outcome.rowid.empty()) run.outcome.rowid = std::to_string(before);
  }

  const bool is_known = generated == 1 && seen.has_value();
  run.was_taken = run.has_inserted && is_known && is_taken;
  run.is_rowid_unknown = run.has_inserted && !is_known;
  run.draws = std::move(draws);
  for (Draw& draw : run.draws)
    if (run.has_inserted && is_known && draw.table != trigger_table) draw.seen = seen;
  const bool keeps_rows = run.outcome.is_ok() || statement.sql.contains("OR FAIL");
  if (run.is_rowid_unknown && keeps_rows) is_all_unknown_ = true;
  return run;
}

bool SeenKeys::can_replay(const Statement& statement) const {
  return !is_all_unknown_ && !(are_events_unknown_ && statement.sql.contains(kEventTable));
}

}  // namespace lockstep::sim::hrana
