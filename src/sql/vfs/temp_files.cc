#include "sql/vfs/temp_files.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"
#include "sql/vfs/read_ahead.h"
#include "sql/vfs/scratch_file.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

struct TempFile {
  DatabaseFiles& files;
  const FileAccess access;
  TempRoom& room;
  std::unique_ptr<env::File> file;
  std::uint64_t bytes = 0;  // its size
  KeptFile* kept = nullptr;
  ReadAhead ahead{};
  std::uint64_t discarded_to = kPageBytes;  // from the second page on
};
struct SqliteTempFile {
  sqlite3_file base;
  TempFile* open;
};
static_assert(sizeof(SqliteTempFile) <= sizeof(SqliteFile));

TempFile& temp_of(sqlite3_file* base) {
  return *reinterpret_cast<SqliteTempFile*>(base)->open;
}

int failed(DatabaseFiles& files, Error error, int code) {
  if (error.code == Errc::no_space) return SQLITE_FULL;
  files.locks().note_failure(std::move(error));
  return code;
}

void resize(TempFile& file, std::uint64_t bytes) {
  TempSpace& space = file.files.temp_space();
  if (file.access != FileAccess::write && bytes > file.bytes)
    space.grew(bytes - file.bytes);
  else if (file.access != FileAccess::write)
    space.shrank(file.bytes - bytes);
  file.room.bytes += bytes - file.bytes;
  file.bytes = bytes;
}

// What a sort needs is a reader's own. A query may want hundreds, and a process has only so many.
constexpr unsigned kOwnFiles = 2;

bool take_file(DatabaseFiles& files, TempRoom& room) {
  if (room.files >= kOwnFiles && !files.temp_space().take_shared_file(room.shared_files_max))
    return false;
  ++room.files;
  return true;
}

void give_back_file(DatabaseFiles& files, TempRoom& room) {
  if (--room.files >= kOwnFiles) files.temp_space().give_back_shared_file();
}

int temp_close(sqlite3_file* base) {
  TempFile& file = temp_of(base);
  if (file.access == FileAccess::read) give_back_file(file.files, file.room);
  if (file.kept != nullptr)
    *file.kept = {.file = std::move(file.file), .bytes = file.bytes};
  else
    resize(file, 0);
  delete &temp_of(base);
  return SQLITE_OK;
}

// What is not there is zeros.
int read_disk(TempFile& file, std::uint64_t offset, std::span<char> buffer) {
  CHECK(offset < kPageBytes || offset >= file.discarded_to);
  auto got = file.ahead.read(*file.file, offset, buffer);
  if (!got) return failed(file.files, std::move(got).error(), SQLITE_IOERR_READ);
  std::ranges::fill(buffer.subspan(*got), '\0');
  return SQLITE_OK;
}

int temp_read(sqlite3_file* base, void* into, int bytes, sqlite3_int64 offset) {
  TempFile& file = temp_of(base);
  const std::span<char> buffer(static_cast<char*>(into), static_cast<std::size_t>(bytes));
  const auto at = static_cast<std::uint64_t>(offset);
  if (const int code = read_disk(file, at, buffer); code != SQLITE_OK) return code;
  return at + buffer.size() <= file.bytes ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

int write_disk(TempFile& file, std::uint64_t at, std::string_view buffer) {
  file.ahead.forget();
  auto done = file.file->write(at, buffer);
  if (done) return SQLITE_OK;
  if (file.access == FileAccess::write && done.error().code == Errc::no_space)
    file.room.disk_was_full = true;
  return failed(file.files, std::move(done).error(), SQLITE_IOERR_WRITE);
}

// Readers together take no more of the disk than they leave: writes need it more.
bool leaves_room(TempFile& file, std::uint64_t size) {
  constexpr std::uint64_t kLookBytes = 1u << 20;
  if (file.access == FileAccess::write || size / kLookBytes == file.bytes / kLookBytes) return true;
  const auto space = file.files.disk().space();
  return !space || space->free_bytes >= file.files.temp_space().bytes();
}

int temp_write(sqlite3_file* base, const void* from, int bytes, sqlite3_int64 offset) {
  TempFile& file = temp_of(base);
  const auto at = static_cast<std::uint64_t>(offset);
  const std::string_view buffer(static_cast<const char*>(from), static_cast<std::size_t>(bytes));
  const std::uint64_t size = std::max(file.bytes, at + buffer.size());
  const bool fits = file.room.bytes - file.bytes + size <= file.room.bytes_max;
  if (!fits || !leaves_room(file, size)) return SQLITE_FULL;
  const int code = write_disk(file, at, buffer);
  if (code == SQLITE_OK) resize(file, size);
  return code;
}

int temp_truncate(sqlite3_file* base, sqlite3_int64 size) {
  TempFile& file = temp_of(base);
  file.ahead.forget();
  auto done = file.file->truncate(static_cast<std::uint64_t>(size));
  if (!done) return failed(file.files, std::move(done).error(), SQLITE_IOERR_TRUNCATE);
  resize(file, static_cast<std::uint64_t>(size));
  return SQLITE_OK;
}

int temp_sync(sqlite3_file*, int) {
  return SQLITE_OK;
}

int temp_file_size(sqlite3_file* base, sqlite3_int64* out) {
  *out = static_cast<sqlite3_int64>(temp_of(base).bytes);
  return SQLITE_OK;
}

int temp_lock(sqlite3_file*, int) {
  return SQLITE_OK;
}

int temp_check_reserved_lock(sqlite3_file*, int* out) {
  *out = 0;
  return SQLITE_OK;
}

int temp_file_control(sqlite3_file*, int, void*) {
  return SQLITE_NOTFOUND;
}

int temp_sector_size(sqlite3_file*) {
  return static_cast<int>(kPageBytes);
}

int temp_device_characteristics(sqlite3_file*) {
  return 0;
}

constexpr sqlite3_io_methods kTempMethods{.iVersion = 1,
                                          .xClose = &temp_close,
                                          .xRead = &temp_read,
                                          .xWrite = &temp_write,
                                          .xTruncate = &temp_truncate,
                                          .xSync = &temp_sync,
                                          .xFileSize = &temp_file_size,
                                          .xLock = &temp_lock,
                                          .xUnlock = &temp_lock,
                                          .xCheckReservedLock = &temp_check_reserved_lock,
                                          .xFileControl = &temp_file_control,
                                          .xSectorSize = &temp_sector_size,
                                          .xDeviceCharacteristics = &temp_device_characteristics,
                                          .xShmMap = nullptr,
                                          .xShmLock = nullptr,
                                          .xShmBarrier = nullptr,
                                          .xShmUnmap = nullptr,
                                          .xFetch = nullptr,
                                          .xUnfetch = nullptr};

}  // namespace

std::unique_ptr<env::File> new_scratch_file(DatabaseFiles& files) {
  constexpr Tunable<std::size_t> kMemoryPages{"scratch_memory_pages", 256};
  return std::make_unique<ScratchFile>(files, kMemoryPages());
}

Result<std::unique_ptr<env::File>> open_nameless(DatabaseFiles& files) {
  const std::string name =
      std::string(kTempPrefix) + std::to_string(files.temp_space().next_number());
  TRY_ASSIGN(auto file, files.disk().open(name, env::OpenMode::create));
  TRY(files.disk().remove(name));
  return file;
}

Status remove_temp_files(env::Disk& disk) {
  TRY_ASSIGN(const auto names, disk.list());
  for (const std::string& name : names)
    if (name.starts_with(kTempPrefix)) TRY(disk.remove(name));
  return {};
}

int open_temp_file(DatabaseFiles& files, FileAccess access, TempRoom& room, sqlite3_file* out,
                   KeptFile* kept) {
  if (access == FileAccess::read && !take_file(files, room)) return SQLITE_FULL;
  auto file = access == FileAccess::write ? new_scratch_file(files) : open_nameless(files);
  if (access == FileAccess::read && !file) give_back_file(files, room);
  if (!file) return failed(files, std::move(file).error(), SQLITE_CANTOPEN);
  auto* const target = reinterpret_cast<SqliteTempFile*>(out);
  target->open = new TempFile{
      .files = files, .access = access, .room = room, .file = std::move(*file), .kept = kept};
  target->base.pMethods = &kTempMethods;
  return SQLITE_OK;
}

void open_kept_file(DatabaseFiles& files, FileAccess access, TempRoom& room, sqlite3_file* out,
                    KeptFile kept) {
  CHECK(access != FileAccess::read);
  auto* const target = reinterpret_cast<SqliteTempFile*>(out);
  target->open = new TempFile{.files = files,
                              .access = access,
                              .room = room,
                              .file = std::move(kept.file),
                              .bytes = kept.bytes};
  target->base.pMethods = &kTempMethods;
}

void discard_temp_pages(sqlite3_file* base, std::uint64_t last) {
  CHECK(base->pMethods == &kTempMethods);
  TempFile& file = temp_of(base);
  const std::uint64_t end = last * kPageBytes;
  if (end <= file.discarded_to) return;
  file.file->discard(file.discarded_to, end - file.discarded_to);
  file.discarded_to = end;
}

std::uint64_t TempSpace::next_number() {
  const Held held(lock_);
  return numbers_++;
}

bool TempSpace::take_shared_file(std::uint64_t most) {
  const Held held(lock_);
  if (shared_files_ >= most) return false;
  ++shared_files_;
  return true;
}

void TempSpace::give_back_shared_file() {
  const Held held(lock_);
  --shared_files_;
}

void TempSpace::grew(std::uint64_t bytes) {
  const Held held(lock_);
  bytes_ += bytes;
  most_ = std::max(most_, bytes_);
}

void TempSpace::shrank(std::uint64_t bytes) {
  const Held held(lock_);
  bytes_ -= bytes;
}

std::uint64_t TempSpace::bytes() const {
  const Held held(lock_);
  return bytes_;
}

std::uint64_t TempSpace::bytes_most() const {
  const Held held(lock_);
  return most_;
}

}  // namespace lockstep::sql
