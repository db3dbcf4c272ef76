#include "sql/image.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/checksum/page_sums.h"
#include "sql/checksum/wal_format.h"
#include "sql/engine/image_files.h"
#include "sql/util/file_header.h"
#include "sql/vfs/vfs.h"
#include "storage/inventory.h"
#include "storage/meta/at_rest.h"

namespace lockstep::sql {
namespace {

using env::OpenMode;

std::unexpected<Error> not_the_image(const std::string& what) {
  return fail(Errc::corrupt, "snapshot: " + what);
}

Result<std::unique_ptr<env::File>> open_staged(env::Disk& disk, const char* name,
                                               std::uint64_t bytes) {
  auto file = disk.open(name, OpenMode::existing);
  if (!file && file.error().code == Errc::not_found)
    return not_the_image(std::string(name) + " is missing");
  if (!file) return file;
  TRY_ASSIGN(const std::uint64_t found, (*file)->size());
  if (found != bytes)
    return not_the_image(std::string(name) + " has " + std::to_string(found) + " bytes, not " +
                         std::to_string(bytes));
  return file;
}

// Cheap, and tells a file that is no database of ours; the pages' content is the sender's word.
Status verify_main(env::File& main) {
  constexpr std::string_view kPageBytesAndWalMode("\x10\x00\x02\x02", 4);
  std::string header(20, '\0');
  TRY(env::read_exactly(main, 0, header));
  if (!header.starts_with(kMagic) || !header.ends_with(kPageBytesAndWalMode))
    return not_the_image(std::string(kStagedMain) + " is not a Lockstep database");
  return {};
}

// Without frames the file is empty, whatever an earlier attempt left there.
Result<std::unique_ptr<env::File>> staged_wal(env::Disk& disk, const ImageLabel& label) {
  if (label.wal_bytes > 0) return open_staged(disk, kStagedWal, label.wal_bytes);
  TRY_ASSIGN(auto wal, disk.open(kStagedWal, OpenMode::create));
  TRY(wal->truncate(0));
  return wal;
}

struct StagedImage {
  std::unique_ptr<env::File> main;
  std::unique_ptr<env::File> wal;
};

Result<StagedImage> open_image(env::Disk& disk, const ImageLabel& label) {
  TRY(check_label(label));
  StagedImage staged;
  TRY_ASSIGN(staged.main, open_staged(disk, kStagedMain, label.main_bytes));
  TRY_ASSIGN(staged.wal, staged_wal(disk, label));
  const WalExpectation expected{.page_bytes = label.state.page_bytes,
                                .salt1 = label.state.wal_salt1,
                                .salt2 = label.state.wal_salt2,
                                .frames = label.state.wal_frames};
  TRY_ASSIGN(const WalContents frames, verify_wal(*staged.wal, expected));
  // Where the frames have a page, a checkpoint that lost power may have left anything in the file.
  if (std::ranges::find(frames.pages, 1u) == frames.pages.end()) TRY(verify_main(*staged.main));
  return staged;
}

Status sync_staged(env::Disk& disk, env::File& main, env::File& wal) {
  if (LOCKSTEP_BUG(install_without_sync)) return {};
  // What a failed sync leaves is not known, so the full disk's failure is final here too.
  for (env::File* file : {&main, &wal}) {
    auto done = file->sync();
    if (!done) return fail(Errc::io, done.error().text);
  }
  return disk.sync_dir();
}

// A full disk does not hinder it where there is a manifest to store it in.
Status store_in_manifest(env::Disk& disk, const storage::DurableState& state) {
  TRY_ASSIGN(const auto names, disk.list());
  if (std::ranges::find(names, storage::kManifestName) != names.end()) {
    const auto manifest = storage::Manifest::open(disk);
    if (manifest) return (*manifest)->store(state);
    if (manifest.error().code != Errc::corrupt) return std::unexpected(manifest.error());
  }
  return storage::replace_manifest(disk, state);
}

Status move_into_place(env::Disk& disk, const char* from, const char* to) {
  auto moved = disk.rename(from, to);
  // Legal: a crash came after this rename.
  if (!moved && moved.error().code == Errc::not_found) {
    LOCKSTEP_DEFENCE(snapshot_installation_resumed);
    return {};
  }
  return moved;
}

}  // namespace

Status check_label(const ImageLabel& label) {
  const auto frames = label.state.wal_frames;
  if (label.state.page_bytes != kPageBytes)
    return not_the_image("the page size is " + std::to_string(label.state.page_bytes) +
                         ", not 4096");
  if (label.main_bytes == 0 || label.main_bytes % kPageBytes != 0)
    return not_the_image("invalid metadata: a database of " + std::to_string(label.main_bytes) +
                         " bytes is not a whole number of pages");
  if (label.wal_bytes != wal_bytes(frames, kPageBytes))
    return not_the_image("invalid metadata: a WAL of " + std::to_string(label.wal_bytes) +
                         " bytes does not hold " + std::to_string(frames) + " frames");
  return {};
}

Status check_staged(env::Disk& disk, const ImageLabel& label) {
  TRY(open_image(disk, label));
  return {};
}

Status install_image(env::Disk& disk, const ImageLabel& label, const raft::Membership& membership) {
  TRY_ASSIGN(const StagedImage staged, open_image(disk, label));
  TRY(sync_staged(disk, *staged.main, *staged.wal));
  storage::DurableState state = label.state;
  state.image_membership = encode(membership);
  state.installing = true;
  state.sums_file = 0;
  state.sums_stamp = 0;
  return store_in_manifest(disk, state);
}

Status finish_installation(env::Disk& disk, storage::Manifest& manifest) {
  if (storage::is_lost(disk, kStagedMain, 0) && storage::is_lost(disk, kMainName, 0))
    return fail(Errc::corrupt,
                "the data directory has no file \"db.sqlite\", although a snapshot was being "
                "installed under that name");
  TRY(move_into_place(disk, kStagedMain, kMainName));
  TRY(move_into_place(disk, kStagedWal, kWalName));
  TRY(disk.sync_dir());
  TRY_ASSIGN(const auto main, disk.open(kMainName, OpenMode::existing));
  TRY(PageSums::rebuild(disk, *main));
  storage::DurableState state = *manifest.current();
  state.installing = false;
  state.sums_file = 0;
  state.sums_stamp = 0;
  return manifest.store(state);
}

}  // namespace lockstep::sql
