// Database over its parts: on the apply lane the Applier changes it, on the image lane the
// Checkpointer makes that durable; what both know is Shared.
#include "sql/database.h"

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "sql/engine/applier.h"
#include "sql/engine/checkpointer.h"
#include "sql/engine/reader.h"
#include "sql/engine/recovery.h"
#include "sql/engine/shared.h"
#include "sql/exec/connection.h"
#include "sql/exec/content_hash.h"
#include "sql/exec/counters.h"

namespace lockstep::sql {
namespace {

class SqliteDatabase final : public Database {
 public:
  SqliteDatabase(env::Disk& disk, const DatabaseOptions& options)
      : options_(options), files_(disk) {}
  Status start();

  DatabaseStatus status() const override;
  storage::DurableState durable() const override { return checkpointer_->durable(); }
  Result<std::vector<Applied>> apply(std::span<const raft::Entry> entries) override;
  Result<std::uint64_t> content_hash() override { return hash_content(*writer_); }
  Result<std::uint64_t> counted_hash() override;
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
  Status begin_hash(const storage::DurableState& state);
  Result<std::vector<Applied>> apply_held(std::span<const raft::Entry> entries);
  void stand_at(const raft::Position& applied);
  [[nodiscard]] std::uint64_t hash(std::uint64_t page_sum) const;

  const DatabaseOptions options_;
  DatabaseFiles files_;
  Shared shared_;
  std::unique_ptr<storage::Manifest> manifest_;
  std::unique_ptr<Connection> writer_;
  std::unique_ptr<Applier> applier_;
  std::unique_ptr<Checkpointer> checkpointer_;
  std::unique_ptr<env::File> scrubbed_;  // the main file, for the scrub lane
};

Status SqliteDatabase::start() {
  initialise_sqlite();
  seed_sqlite_generator(options_.seed);
  TRY_ASSIGN(manifest_, open_manifest(files_.disk()));
  TRY(recover_files(files_, options_, *manifest_));
  TRY_ASSIGN(writer_, Connection::open(files_, options_, Role::writer));
  TRY(check_opened());
  const storage::DurableState& state = *manifest_->current();
  if (!LOCKSTEP_BUG(counters_forgotten))
    set_counters(writer_->handle(),
                 {.last_insert_id = state.last_insert_id, .rows_affected = state.rows_affected});
  TRY_ASSIGN(applier_, Applier::open(files_, *writer_, options_));
  TRY_ASSIGN(checkpointer_, Checkpointer::open(files_, shared_, *manifest_, options_));
  TRY_ASSIGN(scrubbed_, files_.open(kMainName));
  TRY(begin_hash(state));
  shared_.set_durable(state.index);
  stand_at({.index = state.index, .term = state.term});
  return {};
}

DatabaseStatus SqliteDatabase::status() const {
  DatabaseStatus status = shared_.status();
  status.temp_bytes = files_.temp_space().bytes();
  status.temp_bytes_most = files_.temp_space().bytes_most();
  return status;
}

Status SqliteDatabase::check_opened() {
  TRY_ASSIGN(const std::string mode, writer_->value_of("PRAGMA journal_mode"));
  TRY_ASSIGN(const std::string page_bytes, writer_->value_of("PRAGMA page_size"));
  if (mode != "wal" || page_bytes != std::to_string(kPageBytes))
    return fail(Errc::corrupt, "db.sqlite was not created by Lockstep: it has journal mode " +
                                   mode + " and page size " + page_bytes + ", not wal and 4096");
  // Loads the schema: what a statement costs must not depend on its being the first.
  TRY(writer_->value_of("SELECT count(*) FROM sqlite_schema"));
  const WalIndex wal = files_.wal_index();
  if (wal.frames != manifest_->current()->wal_frames)
    return fail(Errc::corrupt, "SQLite finds " + std::to_string(wal.frames) +
                                   " frames in the WAL, but the manifest records " +
                                   std::to_string(manifest_->current()->wal_frames));
  return {};
}

// What came as an image is counted, as long as the manifest says so: whether it is what its sender
// has is known before anything is built on it. So is a state whose files have no stamp yet.
Status SqliteDatabase::begin_hash(const storage::DurableState& state) {
  DatabaseHash& hash = files_.hash();
  TRY(hash.begin(state.page_sum));
  if (!state.page_sum) {
    // Just created, or of a version that kept none.
    storage::DurableState known = state;
    known.page_sum = hash.sum();
    return manifest_->store(known);
  }
  const bool is_image = !state.image_membership.empty();
  if (!is_image && state.sums_stamp != 0) return {};
  const auto counted = hash.count();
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
  TRY_ASSIGN(const std::uint64_t page_sum, files_.hash().count());
  return hash(page_sum);
}

Result<std::uint64_t> SqliteDatabase::mend(std::uint64_t first, std::uint64_t count) {
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  TRY_ASSIGN(const bool mended, manifest_->mend());
  TRY_ASSIGN(const std::uint64_t blocks,
             files_.page_sums().mend(manifest_->current()->sums_file, first, count));
  return blocks + (mended ? 1 : 0);
}

// The counters are replicated state as the pages are.
std::uint64_t SqliteDatabase::hash(std::uint64_t page_sum) const {
  RunningHash all;
  all.add(page_sum);
  all.add(static_cast<std::uint64_t>(shared_.counters.last_insert_id));
  all.add(static_cast<std::uint64_t>(shared_.counters.rows_affected));
  return all.value();
}

Result<std::vector<Applied>> SqliteDatabase::apply(std::span<const raft::Entry> entries) {
  if (entries.empty()) return std::vector<Applied>();
  const GateHold gate(shared_.gate);
  if (auto failure = shared_.failure()) return std::unexpected(std::move(*failure));
  auto results = apply_held(entries);
  if (results) {
    if (auto followed = files_.hash().commit(); !followed)
      results = std::unexpected(std::move(followed).error());
  }
  if (results)
    stand_at({.index = results->back().index, .term = entries[results->size() - 1].term});
  else if (results.error().code != Errc::no_space)
    shared_.fail(results.error());
  return results;
}

Result<std::vector<Applied>> SqliteDatabase::apply_held(std::span<const raft::Entry> entries) {
  for (std::size_t i = 0; i < entries.size(); ++i)
    CHECK(entries[i].index == shared_.applied.index + (i + 1));
  return applier_->apply(entries);
}

// Holder of the gate.
void SqliteDatabase::stand_at(const raft::Position& applied) {
  shared_.applied = applied;
  if (!applier_->holds_loose_pieces() || LOCKSTEP_BUG(loose_pieces_durable))
    shared_.settled = applied;
  shared_.counters = counters_of(writer_->handle());
  const WalIndex wal = files_.wal_index();
  shared_.set_frames(wal.frames, wal.backfilled);
  // SQLite's own index names no size while the write-ahead file is empty.
  shared_.set_applied(applied.index, shared_.settled.index, hash(files_.hash().sum()),
                      files_.hash().pages());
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
