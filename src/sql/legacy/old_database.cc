#include "sql/legacy/old_database.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "sql/checksum/wal_fold.h"
#include "sql/checksum/wal_format.h"
#include "sql/legacy/overlay_disk.h"
#include "sql/pages/applied_pages.h"
#include "wire/staged_file.h"

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kScratchWalBytesMax = std::uint64_t{64} << 20U;

// A database whose changes never reach the directory.
struct ScratchDatabase {
  std::unique_ptr<OverlayDisk> disk;
  std::unique_ptr<Database> database;
};

Result<ScratchDatabase> open_scratch(env::Disk& disk, const DatabaseOptions& options,
                                     const storage::DurableState& state) {
  // Release 0.1.0 ended a write after `steps_max` steps. Another SQLite may need more for the same.
  DatabaseOptions bounded{
      .seed = options.seed, .foreign_keys = options.foreign_keys, .limits = options.limits};
  bounded.limits.write_steps_max = 2 * options.limits.steps_max;
  ScratchDatabase scratch;
  TRY_ASSIGN(scratch.disk, OverlayDisk::over(disk));
  TRY_ASSIGN(const auto manifest, storage::Manifest::open_unsettled(*scratch.disk));
  TRY(manifest->store(state));
  TRY_ASSIGN(scratch.database, Database::open(*scratch.disk, bounded));
  return scratch;
}

bool violates_constraint(const StatementResult& result) {
  const auto* const error = std::get_if<SqlError>(&result.outcome);
  return error != nullptr && error->text.contains("constraint failed");
}

// Executes each entry in a transaction of its own, as LocalWriter would, but stores idempotency
// keys with the entry's original index.
class StatementReplay {
 public:
  StatementReplay(Database& database, Term term)
      : database_(database), term_(term), executor_(database.new_executor(term)) {}

  Status run(const NextEntriesFn& next_entries) {
    for (;;) {
      TRY_ASSIGN(const std::vector<raft::Entry> entries, next_entries());
      if (entries.empty()) return database_.durable_point();
      for (const raft::Entry& entry : entries)
        if (holds_statements(entry)) TRY(replay(entry));
    }
  }

  [[nodiscard]] raft::Position last() const { return last_; }
  // An entry after the last change that has no effect now, but may have had one under the old
  // release, like a DELETE that matches no row. The WAL cannot show that it was applied. 0: none.
  [[nodiscard]] LogIndex unproven() const { return unproven_; }

 private:
  Status replay(const raft::Entry& entry) {
    const auto command = wire::decode_command(entry.payload.view());
    const WriteRequest request{.command = entry.payload.view()};
    TRY_ASSIGN(
        const ExecutedBatch executed,
        executor_->execute({&request, 1}, entry.index, command ? command->room : wire::Room{}));
    TRY_ASSIGN(const bool has_changed, apply_batch(entry.index));
    const CommandResult& result = executed.results.at(0);
    const bool is_rejected =
        !result.statements.empty() && std::ranges::all_of(result.statements, violates_constraint);
    const bool is_chunk =
        command && command->kind == wire::CommandKind::stage && !wire::load_form(*command);
    if (has_changed)
      unproven_ = {};
    else if (!is_rejected && !is_chunk && result.first_done == LogIndex{})
      unproven_ = entry.index;
    last_ = {.index = entry.index, .term = entry.term};
    if (database_.status().wal_bytes < kScratchWalBytesMax) return {};
    return database_.checkpoint(Checkpoint::restart_wal);
  }

  // Returns whether a page has changed.
  Result<bool> apply_batch(LogIndex original) {
    bool has_changed = false;
    for (bool is_committed = false; !is_committed;) {
      TRY_ASSIGN(SealedEntry sealed, executor_->seal(original));
      const raft::Entry pages{.term = term_,
                              .index = database_.status().applied.next(),
                              .kind = raft::EntryKind::pages,
                              .payload = Blob(std::move(sealed.payload))};
      TRY(database_.apply({&pages, 1}));
      has_changed = has_changed || sealed.diffs > 0;
      is_committed = sealed.commits;
    }
    executor_->release_applied();
    return has_changed;
  }

  Database& database_;
  const Term term_;
  const std::unique_ptr<Executor> executor_;
  raft::Position last_;
  LogIndex unproven_;
};

Status name_whole_wal(env::Disk& disk, storage::DurableState& state) {
  const auto wal = disk.open(kWalName, env::OpenMode::existing);
  if (!wal && wal.error().code == Errc::not_found) return {};
  if (!wal) return std::unexpected(wal.error());
  TRY_ASSIGN(const WalExpectation found, find_committed_frames(**wal));
  if (found.frames == 0) return {};
  state.wal_salt1 = found.salt1;
  state.wal_salt2 = found.salt2;
  state.wal_frames = found.frames;
  return {};
}

Result<storage::DurableState> replay_and_compare(env::Disk& disk, const DatabaseOptions& options,
                                                 storage::DurableState state,
                                                 const NextEntriesFn& next_entries) {
  std::uint64_t replayed_rows = 0;
  {
    // With a page sum, the first transaction does not copy every page.
    storage::DurableState start = state;
    TRY_ASSIGN(start.page_sum, compute_page_sum(disk, options, state));
    TRY_ASSIGN(const ScratchDatabase scratch, open_scratch(disk, options, start));
    StatementReplay replay(*scratch.database, state.term);
    TRY(replay.run(next_entries));
    if (replay.unproven() != LogIndex{})
      return fail(Errc::needs_migration,
                  "the WAL cannot show whether entry " + to_string(replay.unproven()) +
                      " was applied, because it changes nothing when replayed");
    TRY_ASSIGN(replayed_rows, scratch.database->content_hash());
    state.index = replay.last().index;
    state.term = replay.last().term;
    state.last_insert_id = scratch.database->durable().last_insert_id;
    state.rows_affected = scratch.database->durable().rows_affected;
  }
  state.image_membership.clear();
  TRY(name_whole_wal(disk, state));
  TRY_ASSIGN(const ScratchDatabase old, open_scratch(disk, options, state));
  TRY_ASSIGN(const std::uint64_t stored_rows, old.database->content_hash());
  if (stored_rows != replayed_rows)
    return fail(
        Errc::needs_migration,
        "the WAL does not show that all of them were applied, which is usual after a crash");
  return state;
}

}  // namespace

bool holds_statements(const raft::Entry& entry) {
  return entry.kind == raft::EntryKind::command &&
         !wire::is_of_kind(entry.payload.view(), wire::CommandKind::strong_read);
}

Result<storage::DurableState> confirm_old_wal(env::Disk& disk, const DatabaseOptions& options,
                                              const storage::DurableState& durable,
                                              const NextEntriesFn& next_entries) {
  if (durable.installing) return fail(Errc::needs_migration, "a snapshot was being installed");
  auto state = replay_and_compare(disk, options, durable, next_entries);
  if (state) return state;
  const Error& error = state.error();
  if (error.code == Errc::needs_migration || error.code == Errc::io || error.code == Errc::no_space)
    return state;
  return fail(Errc::needs_migration, "replaying them fails: " + error.text);
}

Result<std::uint64_t> compute_page_sum(env::Disk& disk, const DatabaseOptions& options,
                                       const storage::DurableState& state) {
  TRY_ASSIGN(const ScratchDatabase scratch, open_scratch(disk, options, state));
  TRY_ASSIGN(auto main, scratch.disk->open(kMainName, env::OpenMode::existing));
  TRY_ASSIGN(auto wal, scratch.disk->open(kWalName, env::OpenMode::existing));
  TRY_ASSIGN(const WalContents frames, verify_wal(*wal, {.page_bytes = state.page_bytes,
                                                         .salt1 = state.wal_salt1,
                                                         .salt2 = state.wal_salt2,
                                                         .frames = state.wal_frames}));
  PageState whole;
  whole.pages = scratch.database->status().pages;
  return AppliedPages(std::move(main), std::move(wal), frames, whole, 1).compute_hash();
}

}  // namespace lockstep::sql
