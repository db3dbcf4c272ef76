#include "shell/sql/counters.h"

#include <algorithm>

namespace lockstep::shell {

static_assert(client::kCounterNames[kCallsRowid] == "last_insert_rowid" &&
              client::kCounterNames[kCallsChanges] == "changes" &&
              client::kCounterNames[kCallsTotal] == "total_changes");

client::CounterSet counters_called(std::span<const client::Statement> statements) {
  client::CounterSet called;
  for (const client::Statement& each : statements) called |= each.counters;
  return called;
}

std::int64_t CounterWrite::rows() const {
  return std::max(changes, rows_min);
}

std::vector<std::string> CounterWrite::statements() const {
  const std::string table = R"(temp."counters of the shell")";
  const auto write = [&](std::int64_t count) {
    return "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT 1 FROM n LIMIT " +
           std::to_string(count) + ") REPLACE INTO " + table + "(rowid) SELECT " +
           std::to_string(rowid) + " FROM n";
  };
  std::vector<std::string> texts{"CREATE TABLE IF NOT EXISTS " + table + "(unused)"};
  if (rows() > changes) texts.push_back(write(rows() - changes));
  texts.push_back(write(changes));
  texts.push_back("DROP TABLE " + table);
  return texts;
}

}  // namespace lockstep::shell
