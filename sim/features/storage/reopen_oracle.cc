#include "sim/features/storage/reopen_oracle.h"

#include <fmt/format.h>

#include <span>
#include <vector>

#include "sim/features/storage/stored_database.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/entry_lineage.h"
#include "sql/database.h"
#include "storage/meta/manifest.h"

namespace lockstep::sim {
namespace {

// Of the moments at which a node stands at a new index, one in so many.
constexpr std::uint64_t kOneIn = 24;
constexpr const char* kFiles[] = {"db.sqlite", "db.sqlite-wal", "manifest", "sums-0", "sums-1"};

void copy_database_files(Machine& machine, SimDisk& copy) {
  for (const char* name : kFiles)
    if (auto bytes = machine.disk().contents(name)) copy.put(name, std::move(*bytes));
}

// Where the node has compacted its log, this takes the entry of the newest term that fits.
EntryAt log_of(Machine& machine, const WireOracle& wire) {
  return [&core = machine.node().core(), &wire](LogIndex index) {
    return wire.newest_entry(
        index, core.term_at(std::max(index, core.first_index().prev())).value_or(Term{}));
  };
}

// Opens another copy, to find the first step that goes wrong: the manifest, the opening, or the
// applying of several entries at once. Returns a sentence, or "".
std::string first_wrong_step(Machine& machine, const sql::DatabaseOptions& options,
                             const EntryAt& log, LogIndex last) {
  SimDisk copy(Rng(1));
  copy_database_files(machine, copy);
  const auto manifest = storage::Manifest::open(copy);
  if (!manifest || !(*manifest)->current()) return "";
  const storage::DurableState state = *(*manifest)->current();
  const auto commit = last_page_commit(log, state.index);
  const std::string recorded = state.page_sum ? state_with_hash(log, last, *state.page_sum) : "";
  const bool is_right =
      commit ? state.page_sum == commit->header.hash_after : recorded.contains("empty");
  if (state.page_sum && !is_right && (commit || recorded.contains("entry")))
    return fmt::format(". Its manifest names index {}, but records the pages of {}; expected {}",
                       state.index.value, recorded,
                       commit ? fmt::format("the state after entry {}", commit->index.value)
                              : "the empty database");
  auto opened = sql::Database::open(copy, options);
  if (!opened) return "";
  sql::Database& database = **opened;
  for (LogIndex at = state.index.next(); at <= last; at = at.next())
    if (log(at) == nullptr || !database.apply({log(at), 1})) return "";
  if (database.counted_hash() == machine.node().newest_hash().hash)
    return fmt::format(
        ". The copy opened at index {}, and is right if it applies the entries up to index {} one "
        "at a time instead of together",
        state.index.value, last.value);
  if (!commit || !database.durable_point()) return "";
  const storage::DurableState now = database.durable();
  const wire::PageEntryHeader right = last_page_commit(log, last)->header;
  if (now.page_sum != right.hash_after ||
      (now.last_insert_id == right.last_insert_id && now.rows_affected == right.rows_affected))
    return "";
  return fmt::format(
      ". The pages are right, but the copy has last_insert_rowid() {} and changes() {}; expected "
      "{} and {}",
      now.last_insert_id, now.rows_affected, right.last_insert_id, right.rows_affected);
}

}  // namespace

void ReopenOracle::after_step(TimePoint now, Machine& machine, const node::NodeOptions& options) {
  if (!enabled_) return;
  const LogIndex index = machine.node().newest_hash().index;
  if (std::exchange(seen_[machine.number()], index) == index || index == LogIndex{}) return;
  if (rng_.chance(1, kOneIn)) compare(now, machine, options);
}

void ReopenOracle::compare(TimePoint now, Machine& machine, const node::NodeOptions& options) {
  SimDisk copy(rng_.derive("copy", compared_));
  copy_database_files(machine, copy);
  sql::DatabaseOptions fresh = options.database;
  fresh.seed = rng_.next();
  const auto cause = [&] {
    return first_wrong_step(machine, fresh, log_of(machine, wire_),
                            machine.node().newest_hash().index);
  };
  const auto fails = [&](const Error& error) {
    violations_.report(now, "database copy does not open",
                       machine.name() +
                           ": opening a copy of its database and applying the log failed: " +
                           error.text + cause());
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
    // The node may have compacted the entry, or the oracle may never have seen it.
    if (entry == nullptr && excluded("copies that cannot reach a node's index")) return;
    entries.push_back(*entry);
  }
  for (std::span<const raft::Entry> left = entries; !left.empty();) {
    const auto applied = database.apply(left);
    if (!applied) return fails(applied.error());
    left = left.subspan(*applied);
  }
  // A snapshot may have entries that the applier has not yet reported to the node.
  if (database.status().applied != point.index &&
      excluded("copies that cannot reach a node's index"))
    return;
  ++compared_;
  violations_.judged("database hash does not match its pages");
  violations_.judged("database differs after reopening");
  const auto counted = database.counted_hash();
  if (!counted) return fails(counted.error());
  if (*counted != database.status().hash)
    violations_.report(
        now, "database hash does not match its pages",
        fmt::format("a copy of the files of {}, reopened and brought to index {}, has the "
                    "incremental hash {:016x}, but its pages hash to {:016x}{}",
                    machine.name(), point.index.value, database.status().hash, *counted, cause()));
  if (const Status stored = database.durable_point(); !stored) return fails(stored.error());
  const storage::DurableState state = database.durable();
  if (const std::string error = state.page_sum ? stored_database_error(copy, state) : "";
      !error.empty())
    violations_.report(
        now, "database hash does not match its pages",
        fmt::format("a copy of the files of {} was reopened and brought to index {}, but {}",
                    machine.name(), point.index.value, error));
  static_assert(excluded("the hashes of replicas"));
  if (database.status().hash == point.hash) return;
  violations_.report(
      now, "database differs after reopening",
      fmt::format("{} at index {}: the running database has hash {:016x}, but a reopened copy has "
                  "{:016x} after applying the same entries{}",
                  machine.name(), point.index.value, point.hash, database.status().hash, cause()));
}

}  // namespace lockstep::sim
