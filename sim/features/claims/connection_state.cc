#include "sim/features/claims/connection_state.h"

#include <fmt/format.h>

#include <cstddef>
#include <vector>

namespace lockstep::sim::claims {
namespace {

std::string counters_text(const client::Counters& counters) {
  return fmt::format("{} {} {}", counters.last_insert_rowid, counters.changes,
                     counters.total_changes);
}

}  // namespace

void ConnectionState::note_success(const Operation& operation) {
  using enum Operation::Kind;
  if (operation.kind == setting) note_setting(kLedgerPragma, operation.value);
  if (!counters_ || !(operation.adds_row() || operation.kind == set)) return;
  counters_->changes = 1;
  ++counters_->total_changes;
  if (operation.kind == insert) counters_->last_insert_rowid = operation.seen.key.value();
}

std::string ConnectionState::read_back(client::Stream& stream, bool may_refuse_counters) {
  if (counters_ && counters_text(stream.counters()) != counters_text(*counters_))
    return fmt::format("the client has the counters {}; expected {}",
                       counters_text(stream.counters()), counters_text(*counters_));
  std::vector<client::Statement> queries;
  std::vector<std::string> expected;
  for (const auto& [pragma, value] : pragmas_) {
    queries.emplace_back("PRAGMA " + pragma);
    expected.push_back(std::to_string(value));
  }
  if (counters_) {
    queries.emplace_back(
        "SELECT last_insert_rowid() || ' ' || changes() || ' ' || total_changes()");
    expected.push_back(counters_text(*counters_));
  }
  std::vector<std::string> seen;
  const client::Outcome outcome = stream.run(queries, [&seen](client::StatementResult&& result) {
    client::Row row;
    seen.push_back(result.rows.next(row).value() ? row.at(0).bytes : "no row");
  });
  for (std::size_t i = 0; i < seen.size(); ++i)
    if (seen[i] != expected[i])
      return fmt::format("'{}' gave {}; expected {}", queries[i].sql, seen[i], expected[i]);
  if (outcome) return "";
  forget_counters();
  const bool is_allowed = outcome.kind != client::Outcome::Kind::error ||
                          (may_refuse_counters && outcome.message.contains("() was lost"));
  return is_allowed ? ""
                    : fmt::format("'{}' failed: {}", queries[seen.size()].sql, outcome.message);
}

}  // namespace lockstep::sim::claims
