// Database over its parts: on the apply lane the PageApplier changes it, on the image lane the
// Checkpointer makes that durable; what both know is Shared.
#include "sql/database.h"

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "sql/engine/batch_executor.h"
#include "sql/engine/checkpointer.h"
#include "sql/engine/reader.h"
#include "sql/engine/recovery.h"
#include "sql/engine/shared.h"
#include "sql/exec/connection.h"
#include "sql/exec/content_hash.h"
#include "sql/exec/counters.h"
#include "sql/pages/page_applier.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {
namespace {

class SqliteDatabase final : public Database {
 public:
  SqliteDatabase(env::Disk& disk, const DatabaseOptions& options)
      : options_(options), files_(disk) {}
  Status start();

  DatabaseStatus status() const override;
  storage::DurableState durable() const override { return checkpointer_->durable(); }
  Result<std::size_t> apply(std::span<const raft::Entry> entries) override;
  std::unique_ptr<Executor> new_executor(Term term) override {
    return std::make_unique<BatchExecutor>(files_, shared_, *pages_, options_, term);
  }
  Result<std::uint64_t> content_hash() override;
  Result<std::uint64_t> counted_hash() override;
  Result<PageRange> read_pages(std::uint32_t first, std::uint32_t count) override;
  Status durable_point() override { return checkpointer_->durable_point(); }
  Status checkpoint(Checkpoint mode) override { return checkpointer_->checkpoint(mode); }
  Result<ImageLabel> pin_image() override { return checkpointer_->pin_image(); }
  Result<std::string> read_image(ImagePart part, std::uint64_t offset,
                                 std::uint64_t bytes) override {
    return checkpointer_->read_image(part, offset, bytes);
  }
  void unpin_image() override { checkpointer_->unpin_image(); }
  Status condemn() override { return checkpointer_->condemn(); }
  Status scrub(std::uint32_t first, std::uint32_t count) override {
    return PageSums::scrub(*scrubbed_, first, count);
  }
  Result<std::uint64_t> mend(std::uint64_t first, std::uint64_t count) override;
  Result<std::unique_ptr<Reader>> new_reader() override;

 private:
  Status check_opened();
  Status open_pages(const storage::DurableState& state, const WalContents& frames);
  Status check_hash(const storage::DurableState& state);
  void stand_at(const raft::Position& applied);
  [[nodiscard]] std::uint64_t hash(std::optional<std::uint64_t> page_sum) const;

  const DatabaseOptions options_;
  DatabaseFiles files_;
  Shared shared_;
  std::unique_ptr<storage::Manifest> manifest_;
  std::unique_ptr<Checkpointer> checkpointer_;
  std::optional<WalWriter> wal_;
  std::optional<AppliedPages> pages_;
  std::optional<PageApplier> applier_;
  LogIndex applied_;
  std::unique_ptr<env::File> scrubbed_;  // the main file, for the scrub lane
};

Status SqliteDatabase::start() {
  initialise_sqlite();
  seed_sqlite_generator(options_.seed);
  TRY_ASSIGN(manifest_, open_manifest(files_.disk()));
  TRY_ASSIGN(const WalContents frames, recover_files(files_, *manifest_));
  TRY_ASSIGN(checkpointer_, Checkpointer::open(files_, shared_, *manifest_, options_));
  TRY(check_opened());
  const storage::DurableState& state = *manifest_->current();
  TRY(open_pages(state, frames));
  TRY_ASSIGN(scrubbed_, files_.open(kMainName));
  TRY(check_hash(state));
  shared_.set_durable(state.index);
  stand_at({.index = state.index, .term = state.term});
  return {};
}

Status SqliteDatabase::open_pages(const storage::DurableState& state, const WalContents& frames) {
  TRY_ASSIGN(auto written, files_.open(kWalName));
  TRY_ASSIGN(auto wal, files_.open(kWalName));
  TRY_ASSIGN(auto main, files_.open(kMainName));
  const bool has_counters = !LOCKSTEP_BUG(counters_forgotten);
  wal_.emplace(files_, std::move(written), options_.seed);
  pages_.emplace(std::move(main), std::move(wal), frames,
                 PageState{.pages = frames.database_pages,
                           .hash = state.page_sum,
                           .last_insert_id = has_counters ? state.last_insert_id : 0,
                           .rows_affected = has_counters ? state.rows_affected : 0,
                           .term = state.term},
                 static_cast<std::size_t>(options_.cache_pages));
  applier_.emplace(*pages_, *wal_);
  return {};
}

DatabaseStatus SqliteDatabase::status() const {
  DatabaseStatus status = shared_.status();
  status.temp_bytes = files_.temp_space().bytes();
  status.temp_bytes_most = files_.temp_space().bytes_most();
  status.space_refusals = files_.space_refusals();
  return status;
}

Status SqliteDatabase::check_opened() {
  TRY_ASSIGN(const auto reader, Connection::open(files_, options_, Role::reader));
  TRY_ASSIGN(const std::string mode, reader->value_of("PRAGMA journal_mode"));
  TRY_ASSIGN(const std::string page_bytes, reader->value_of("PRAGMA page_size"));
  if (mode != "wal" || page_bytes != std::to_string(kPageBytes))
    return fail(Errc::corrupt, "db.sqlite was not created by Lockstep: it has journal mode " +
                                   mode + " and page size " + page_bytes + ", not wal and 4096");
  const WalIndex wal = files_.wal_index();
  if (wal.frames != manifest_->current()->wal_frames)
    return fail(Errc::corrupt, "SQLite finds " + std::to_string(wal.frames) +
                                   " frames in the WAL, but the manifest records " +
                                   std::to_string(manifest_->current()->wal_frames));
  return {};
}

// What came as an image is counted, as long as the manifest says so: whether it is what its sender
// has is known before anything is built on it. So is a state whose files have no stamp yet.
Status SqliteDatabase::check_hash(const storage::DurableState& state) {
  if (!state.page_sum) return {};
  const bool is_image = !state.image_membership.empty();
  if (!is_image && state.sums_stamp != 0) return {};
  const auto counted = pages_->compute_hash();
  // A rotten page stops a node when somebody needs it.
  if (!counted && counted.error().code == Errc::corrupt && !is_image) return {};
  TRY(counted);
  if (*counted == *state.page_sum) return {};
  if (!is_image)
    return fail(Errc::corrupt,
                "db.sqlite does not match the file \"manifest\", as when files come from different "
                "backups or data directories. Restore a matching set of files");
  return fail(Errc::corrupt, "the snapshot at index " + to_string(state.index) +
                                 " is corrupt: the hash of its pages differs from the sender's");
}

Result<std::uint64_t> SqliteDatabase::counted_hash() {
  const GateHold gate(shared_.gate);
  TRY_ASSIGN(const std::uint64_t page_sum, pages_->compute_hash());
  return hash(shared_.state.hash ? std::optional(page_sum) : std::nullopt);
}

Result<PageRange> SqliteDatabase::read_pages(std::uint32_t first, std::uint32_t count) {
  const GateHold gate(shared_.gate);
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  const PageState state = pages_->state();
  if (!state.hash)
    return fail(Errc::needs_migration,
                "the database of release 0.1.0 is converted only by its next write");
  PageRange range{.index = shared_.settled.index,
                  .pages = state.pages,
                  .page_sum = *state.hash,
                  .last_insert_id = state.last_insert_id,
                  .rows_affected = state.rows_affected,
                  .bytes = {}};
  range.bytes.reserve(std::size_t{count} * kPageBytes);
  Page page;
  for (std::uint32_t number = first; number - first < count; ++number) {
    TRY(pages_->read_uncached(number, page));
    range.bytes += bytes_of(page);
  }
  return range;
}

Result<std::uint64_t> SqliteDatabase::content_hash() {
  TRY_ASSIGN(const auto reader, Connection::open(files_, options_, Role::reader));
  const PageState state = pages_->state();
  set_counters(reader->handle(),
               {.last_insert_id = state.last_insert_id, .rows_affected = state.rows_affected});
  return hash_content(*reader);
}

Result<std::uint64_t> SqliteDatabase::mend(std::uint64_t first, std::uint64_t count) {
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  TRY_ASSIGN(const bool mended, manifest_->mend());
  TRY_ASSIGN(const std::uint64_t blocks,
             files_.page_sums().mend(manifest_->current()->sums_file, first, count));
  return blocks + (mended ? 1 : 0);
}

// The counters are replicated state as the pages are.
std::uint64_t SqliteDatabase::hash(std::optional<std::uint64_t> page_sum) const {
  RunningHash all;
  all.add(page_sum.value_or(0));
  if (!page_sum) return all.value();
  all.add(static_cast<std::uint64_t>(shared_.state.last_insert_id));
  all.add(static_cast<std::uint64_t>(shared_.state.rows_affected));
  return all.value();
}

Result<std::size_t> SqliteDatabase::apply(std::span<const raft::Entry> entries) {
  if (entries.empty()) return 0;
  const GateHold gate(shared_.gate);
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  for (std::size_t i = 0; i < entries.size(); ++i) CHECK(entries[i].index == applied_ + (i + 1));
  auto count = applier_->apply(entries);
  if (count)
    stand_at({.index = entries[*count - 1].index, .term = entries[*count - 1].term});
  else if (count.error().code != Errc::no_space && count.error().code != Errc::diverged)
    shared_.fail(count.error());
  return count;
}

// A new database has version 0.
bool is_of_other_sqlite(const Page& first) {
  const std::uint32_t version = big32(first.data() + kSqliteVersionAt);
  return version != 0 && std::cmp_not_equal(version, sqlite3_libversion_number());
}

// Holder of the gate.
void SqliteDatabase::stand_at(const raft::Position& applied) {
  applied_ = applied.index;
  if (!applier_->is_in_run() || LOCKSTEP_BUG(snapshot_inside_run)) shared_.settled = applied;
  shared_.state = pages_->state();
  const WalIndex wal = files_.wal_index();
  shared_.set_frames(wal.frames, wal.backfilled);
  Page first;
  // If the page cannot be read, the next reader or writer reports that.
  if (!pages_->read(1, first)) first.fill(0);
  shared_.set_applied({.applied = applied_,
                       .hash = hash(shared_.state.hash),
                       .pages = shared_.state.pages,
                       .settled = shared_.settled.index,
                       .needs_all_pages = !shared_.state.hash,
                       .is_of_other_sqlite = is_of_other_sqlite(first),
                       .durable = {},
                       .wal_file_bytes = wal_->file_bytes(),
                       .wal_run_bytes = applier_->largest_run() * kFrameBytes,
                       .free_pages = big32(first.data() + kFreePagesAt)});
}

Result<std::unique_ptr<Reader>> SqliteDatabase::new_reader() {
  TRY_ASSIGN(auto reader, ConnectionReader::open(files_, options_));
  return std::unique_ptr<Reader>(std::move(reader));
}

}  // namespace

Result<std::unique_ptr<Database>> Database::open(env::Disk& disk, const DatabaseOptions& options) {
  auto database = std::make_unique<SqliteDatabase>(disk, options);
  TRY(database->start());
  return std::unique_ptr<Database>(std::move(database));
}

}  // namespace lockstep::sql
