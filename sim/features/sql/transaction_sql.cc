#include "sim/features/sql/transaction_sql.h"

#include <cstdint>
#include <string>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::generated {
namespace {

using hrana::Role;

// Savepoints nest, and share two names.
void add_block(StatementList& all, ClientSql& sql, Rng& rng, bool sets_quoting, unsigned depth) {
  for (std::uint64_t left = rng.between(1, depth == 0 ? 4 : 2); left > 0; --left) {
    if (depth < 2 && rng.chance(1, 5)) {
      const std::string name = rng.chance(1, 2) ? "s" : "t";
      all.push_back({Role::savepoint, "SAVEPOINT " + name});
      add_block(all, sql, rng, sets_quoting, depth + 1);
      if (rng.chance(1, 2)) all.push_back({Role::rollback_to, "ROLLBACK TO " + name});
      if (rng.chance(1, 2)) all.push_back({Role::release, "RELEASE " + name});
      continue;
    }
    if (sets_quoting && rng.chance(1, 5)) all.push_back(sql.quoting_setting());
    all.push_back(sql.statement());
    if (rng.chance(1, 8)) all.push_back(sql.counters());
  }
}

}  // namespace

StatementList draw_transaction(ClientSql& sql, Rng& rng, bool sets_quoting,
                               const StatementList& last_queries) {
  StatementList all = {one_of<hrana::Statement>(rng, {{Role::begin, "BEGIN"},
                                                      {Role::begin, "BEGIN"},
                                                      {Role::begin, "begin deferred transaction"},
                                                      {Role::begin_immediate, "BEGIN IMMEDIATE"},
                                                      {Role::begin_immediate, "BEGIN EXCLUSIVE"}})};
  for (std::uint64_t left = rng.below(3); left > 0; --left) all.push_back(sql.query());
  if (rng.chance(1, 8)) all.push_back({Role::setting, "PRAGMA defer_foreign_keys = ON"});
  if (rng.chance(1, 12))
    for (const hrana::Statement& each : sql.temporary_objects()) all.push_back(each);
  add_block(all, sql, rng, sets_quoting, 0);
  all.insert(all.end(), last_queries.begin(), last_queries.end());
  if (rng.chance(1, 8))
    all.push_back({Role::rollback, "ROLLBACK"});
  else
    all.push_back({Role::commit, one_of(rng, {"COMMIT", "COMMIT", "END TRANSACTION"})});
  return all;
}

}  // namespace lockstep::sim::generated
