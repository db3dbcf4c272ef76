#include "sim/judges/reopen_oracle.h"

#include <fmt/format.h>

#include <span>
#include <vector>

#include "sql/database.h"

namespace lockstep::sim {
namespace {

// Of the moments at which a node stands at a new index, one in so many.
constexpr std::uint64_t kOneIn = 24;
constexpr const char* kFiles[] = {"db.sqlite", "db.sqlite-wal", "manifest", "sums-0", "sums-1"};

}  // namespace

void ReopenOracle::after_step(TimePoint now, Machine& machine, const node::NodeOptions& options) {
  if (!enabled_) return;
  const LogIndex index = machine.node().newest_hash().index;
  if (std::exchange(seen_[machine.number()], index) == index || index == LogIndex{}) return;
  if (rng_.chance(1, kOneIn)) compare(now, machine, options);
}

void ReopenOracle::compare(TimePoint now, Machine& machine, const node::NodeOptions& options) {
  SimDisk copy(rng_.derive("copy", compared_));
  for (const char* name : kFiles)
    if (auto bytes = machine.disk().contents(name)) copy.put(name, std::move(*bytes));
  sql::DatabaseOptions fresh = options.database;
  fresh.seed = rng_.next();
  const auto fails = [&](const Error& error) {
    violations_.report(
        now, "database copy does not open",
        machine.name() +
            ": opening a copy of its database and applying the log failed: " + error.text);
  };
  violations_.judged("database copy does not open");
  auto opened = sql::Database::open(copy, fresh);
  if (!opened) return fails(opened.error());
  sql::Database& database = **opened;
  const wire::HashPoint point = machine.node().newest_hash();
  std::vector<raft::Entry> entries;
  for (LogIndex at = database.status().applied.next(); at <= point.index; at = at.next()) {
    const auto term = machine.node().core().term_at(at);
    const raft::Entry* entry = term ? wire_.entry(at, *term) : nullptr;
    if (entry == nullptr) return;  // Legal: it is in no log that was seen written.
    entries.push_back(*entry);
  }
  for (std::span<const raft::Entry> left = entries; !left.empty();) {
    const auto applied = database.apply(left);
    if (!applied) return fails(applied.error());
    left = left.subspan(*applied);
  }
  // Legal: a durable point of what the node has applied and does not know of yet.
  if (database.status().applied != point.index) return;
  ++compared_;
  violations_.judged("database hash does not match its pages");
  violations_.judged("database differs after reopening");
  const auto counted = database.counted_hash();
  if (!counted) return fails(counted.error());
  if (*counted != database.status().hash)
    violations_.report(
        now, "database hash does not match its pages",
        fmt::format(
            "{} at index {}: the incremental hash is {:016x}, but the pages hash to {:016x}",
            machine.name(), point.index.value, database.status().hash, *counted));
  if (database.status().hash == point.hash) return;
  violations_.report(
      now, "database differs after reopening",
      fmt::format("{} at index {}: the running database has hash {:016x}, but a reopened copy has "
                  "{:016x} after applying the same entries",
                  machine.name(), point.index.value, point.hash, database.status().hash));
}

}  // namespace lockstep::sim
