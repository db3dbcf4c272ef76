#include "sql/engine/recovery.h"

#include <algorithm>
#include <memory>

#include "sql/checksum/page_hash.h"
#include "sql/checksum/wal_format.h"
#include "sql/engine/image_files.h"
#include "sql/engine/sums_recovery.h"
#include "sql/restore/candidate.h"
#include "storage/inventory.h"
#include "storage/meta/at_rest.h"

namespace lockstep::sql {
namespace {

using env::OpenMode;

// The bytes on which SQLite's connections hold their locks ("Database File Format", 1.4, the
// lock-byte page). Who opens the file as a database is told that it is locked: a connection outside
// of this process knows nothing of our WAL-index, and when it closes, it would copy the WAL into
// the main file and delete it.
constexpr env::ByteRange kLockBytes = {.offset = 1u << 30, .bytes = 512};

// Legal: the file is missing.
Status claim(env::Disk& disk, const char* name) {
  auto claimed = disk.claim(name, kLockBytes);
  if (!claimed && claimed.error().code == Errc::not_found) return {};
  return claimed;
}

Result<std::unique_ptr<env::File>> open_empty(env::Disk& disk, const char* name) {
  TRY_ASSIGN(auto file, disk.open(name, OpenMode::create));
  TRY(file->truncate(0));
  return file;
}

// Every replica starts from these very bytes, whichever version of SQLite it has.
Page first_page() {
  constexpr std::size_t kChangeCounterAt = 24;
  constexpr std::size_t kSchemaFormatAt = 44;
  constexpr std::size_t kValidForAt = 92;
  Page page;
  empty_native_file().copy(page.data(), page.size());
  page[kJournalAt] = page[kJournalAt + 1] = 2;  // WAL mode
  for (const std::size_t number : {kChangeCounterAt, kPagesAt, kEncodingAt, kValidForAt})
    page[number + 3] = 1;
  page[kSchemaFormatAt + 3] = 4;
  return page;
}

// Whatever stands there is what an earlier creation left unfinished.
Result<WalContents> create(DatabaseFiles& files, storage::Manifest& manifest) {
  env::Disk& disk = files.disk();
  TRY(manifest.settle(disk));
  TRY(disk.open(kMainName, OpenMode::create));
  TRY(claim(disk, kMainName));
  TRY_ASSIGN(auto main, open_empty(disk, kMainName));
  TRY_ASSIGN(auto wal, open_empty(disk, kWalName));
  const Page page = first_page();
  TRY_ASSIGN(const auto checked, files.open(kMainName));
  TRY(checked->write(0, bytes_of(page)));
  TRY(main->sync());
  TRY(wal->sync());
  TRY(files.page_sums().create(disk, 1));
  // All names are durable before a manifest can speak of them.
  TRY(disk.sync_dir());
  storage::DurableState empty;
  empty.page_bytes = kPageBytes;
  empty.page_sum = page_hash(1, page);
  TRY(manifest.store(empty));
  return WalContents{.pages = {}, .database_pages = 1};
}

Result<std::unique_ptr<env::File>> open_state_file(env::Disk& disk, const char* name) {
  auto file = disk.open(name, OpenMode::existing);
  if (!file && file.error().code == Errc::not_found)
    return fail(Errc::corrupt, std::string(name) + " is missing");
  return file;
}

// Without frames in the state there is nothing to lose: a connection of SQLite outside of this
// process, opened while no node ran, deletes an empty WAL when it is closed. Then: null.
Result<std::unique_ptr<env::File>> open_wal(env::Disk& disk, const storage::DurableState& state) {
  auto wal = open_state_file(disk, kWalName);
  if (wal || wal.error().code != Errc::corrupt) return wal;
  if (state.wal_frames > 0)
    return fail(Errc::corrupt,
                wal.error().text +
                    "; another program may have opened db.sqlite while the node was stopped");
  return nullptr;
}

// Another database under the name of ours differs there.
Status check_first_page(DatabaseFiles& files) {
  TRY_ASSIGN(const auto main, files.open(kMainName));
  std::string page(kPageBytes, '\0');
  return env::read_exactly(*main, 0, page);
}

}  // namespace

Result<std::unique_ptr<storage::Manifest>> open_manifest(env::Disk& disk) {
  TRY_ASSIGN(const auto names, disk.list());
  if (std::ranges::find(names, storage::kManifestName) == names.end()) {
    if (auto is_new = storage::check_new_folder(names); !is_new)
      return fail(is_new.error().code, "the data directory " + is_new.error().text);
  }
  return storage::Manifest::open_unsettled(disk);
}

Result<WalContents> recover_files(DatabaseFiles& files, storage::Manifest& manifest) {
  if (!manifest.current()) return create(files, manifest);
  if (manifest.current()->condemned) return fail(Errc::corrupt, kCondemnedText);
  TRY(claim(files.disk(), kMainName));
  if (manifest.current()->installing) {
    // Nobody is to find it under its new name before it is ours.
    TRY(claim(files.disk(), kStagedMain));
    TRY(manifest.settle(files.disk()));
    TRY(finish_installation(files.disk(), manifest));
  }
  const storage::DurableState& state = *manifest.current();
  if (state.page_bytes != kPageBytes)
    return fail(Errc::invalid, "the manifest has page size " + std::to_string(state.page_bytes) +
                                   "; only 4096 is supported");
  TRY_ASSIGN(auto main, open_state_file(files.disk(), kMainName));
  TRY_ASSIGN(auto wal, open_wal(files.disk(), state));
  TRY_ASSIGN(const std::uint64_t main_bytes, main->size());
  if (main_bytes < kPageBytes)
    return fail(Errc::corrupt, "db.sqlite is truncated: it has " + std::to_string(main_bytes) +
                                   " bytes, less than one page");
  TRY_ASSIGN(WalContents contents, recover_sums(files, state, *main, wal.get()));
  TRY(check_first_page(files));
  // They are the right files.
  TRY(remove_temp_files(files.disk()));
  TRY(files.page_sums().open_files(files.disk()));
  if (wal == nullptr) {
    TRY_ASSIGN(wal, files.disk().open(kWalName, OpenMode::create));
  }
  TRY(manifest.settle(files.disk()));  // and the names of these
  // Half a page, where a checkpoint found no room and then the process ended: the frames have it.
  if (state.wal_frames > 0 && main_bytes % kPageBytes != 0)
    TRY(main->truncate(main_bytes / kPageBytes * kPageBytes));
  // What follows the last durable frame belongs to no state: entries are replayed instead. The cut
  // must be durable before new frames are written there, or a later crash could mix the two.
  TRY_ASSIGN(const std::uint64_t found, wal->size());
  const std::uint64_t wanted = wal_bytes(state.wal_frames, state.page_bytes);
  if (found != wanted) TRY(wal->truncate(wanted));
  TRY(wal->sync());
  files.guard().protect_recovered_wal(state.wal_frames);
  return contents;
}

}  // namespace lockstep::sql
