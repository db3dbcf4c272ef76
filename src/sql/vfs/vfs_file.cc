// The file half of the VFS: reads and writes go to env::File, locks and shared memory to the
// LockTable. SQLite's own xSync is never asked for (synchronous=OFF): durable points sync.
#include <cstring>

#include "base/check.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

OpenFile& self(sqlite3_file* file) {
  return *reinterpret_cast<SqliteFile*>(file)->open;
}

int failed(OpenFile& file, Error error, int code) {
  // A full disk is no failure that lasts.
  if (error.code == Errc::no_space) {
    if (file.access == FileAccess::write) file.files.disk_was_full = true;
    return SQLITE_FULL;
  }
  file.files.locks().note_failure(std::move(error));
  return code;
}

int refused(OpenFile& file, const char* what) {
  return failed(file, Error{Errc::io, std::string("guard: ") + what}, SQLITE_IOERR_WRITE);
}

// Why a write or truncation at `offset` must not happen; nullptr if it may.
const char* guard(const OpenFile& file, std::uint64_t offset) {
  if (file.access == FileAccess::read) return "a reading connection writes";
  if (file.is_main)
    return file.files.guard().main_is_open() ? nullptr : "main file written outside a checkpoint";
  if (file.access == FileAccess::copy) return "a checkpoint writes the WAL";
  const bool restarts = offset == 0;
  return restarts && file.files.guard().wal_is_protected() ? "WAL restarted under a durable point"
                                                           : nullptr;
}

int close(sqlite3_file* base) {
  OpenFile& file = self(base);
  file.files.locks().unmap(file.locks);
  file.files.locks().unlock_file(file.locks, FileLock::none);
  delete &file;
  return SQLITE_OK;
}

// A long file that is loaded stands in the system's cache once already. Its frames would push out
// as much again, so those that the disk has by now make room for the next ones.
void spare_the_cache(env::File& wal, std::uint64_t from, std::uint64_t to) {
  constexpr std::uint64_t kKeptBytes = 128u << 20;
  constexpr std::uint64_t kStepBytes = 8u << 20;
  constexpr std::uint64_t kBehindBytes = 4 * kStepBytes;
  const std::uint64_t edge = to / kStepBytes * kStepBytes;
  if (edge > from && edge >= kKeptBytes + kBehindBytes)
    wal.leave_to_disk(edge - kBehindBytes, kStepBytes);
}

// A write that finds no room is taken into memory, if its batch cannot be undone any more.
Status write_wal(OpenFile& file, std::uint64_t offset, std::string_view bytes) {
  DatabaseFiles& files = file.files;
  WalTail& tail = files.wal_tail();
  if (offset == 0) tail.clear();
  bytes = bytes.substr(0, tail.write(offset, bytes));
  TRY(tail.check_length());
  if (bytes.empty()) return {};
  auto done = file.file->write(offset, bytes);
  if (done) tail.written_to_file(offset + bytes.size());
  if (done && files.is_loading) spare_the_cache(*file.file, offset, offset + bytes.size());
  if (done || done.error().code != Errc::no_space) return done;
  if (files.wal_index().frames == files.batch_begins_at) return done;
  return tail.begin_with(*file.file, offset, bytes);
}

WalGather::Write to_wal(OpenFile& file) {
  return [&file](std::uint64_t at, std::string_view bytes) { return write_wal(file, at, bytes); };
}

// Before the writer looks at the WAL, up to the offset `end`. SQLite's result code.
int catch_up(OpenFile& file, std::uint64_t end = UINT64_MAX) {
  if (file.is_main || file.access != FileAccess::write) return SQLITE_OK;
  auto done = file.files.wal_gather().flush_up_to(end, to_wal(file));
  return done ? SQLITE_OK : failed(file, std::move(done).error(), SQLITE_IOERR_WRITE);
}

int read(sqlite3_file* base, void* into, int bytes, sqlite3_int64 offset) {
  OpenFile& file = self(base);
  const std::span<char> buffer(static_cast<char*>(into), static_cast<std::size_t>(bytes));
  const auto at = static_cast<std::uint64_t>(offset);
  if (const int code = catch_up(file, at + buffer.size()); code != SQLITE_OK) return code;
  auto got = file.ahead     ? file.ahead->read(*file.file, at, buffer)
             : file.is_main ? file.file->read(at, buffer)
                            : file.files.wal_tail().read(*file.file, at, buffer);
  if (!got) {
    const bool corrupt = got.error().code == Errc::corrupt;
    return failed(file, std::move(got).error(), corrupt ? SQLITE_IOERR_DATA : SQLITE_IOERR_READ);
  }
  if (*got == buffer.size()) return SQLITE_OK;
  std::memset(buffer.data() + *got, 0, buffer.size() - *got);
  return SQLITE_IOERR_SHORT_READ;
}

int write(sqlite3_file* base, const void* from, int bytes, sqlite3_int64 offset) {
  OpenFile& file = self(base);
  const auto at = static_cast<std::uint64_t>(offset);
  if (const char* why = guard(file, at)) return refused(file, why);
  const std::string_view buffer(static_cast<const char*>(from), static_cast<std::size_t>(bytes));
  auto done = file.is_main ? file.file->write(at, buffer)
                           : file.files.wal_gather().write(at, buffer, to_wal(file));
  if (!done) return failed(file, std::move(done).error(), SQLITE_IOERR_WRITE);
  if (!file.is_main) file.files.hash().written(at, buffer);
  return SQLITE_OK;
}

int truncate(sqlite3_file* base, sqlite3_int64 size) {
  OpenFile& file = self(base);
  if (const char* why = guard(file, 0)) return refused(file, why);
  if (const int code = catch_up(file); code != SQLITE_OK) return code;
  if (!file.is_main) file.files.wal_tail().clear();
  auto done = file.file->truncate(static_cast<std::uint64_t>(size));
  if (!done) return failed(file, std::move(done).error(), SQLITE_IOERR_TRUNCATE);
  return SQLITE_OK;
}

int sync(sqlite3_file* base, int) {
  OpenFile& file = self(base);
  if (const int code = catch_up(file); code != SQLITE_OK) return code;
  auto done = file.file->sync();
  if (!done) return failed(file, std::move(done).error(), SQLITE_IOERR_FSYNC);
  return SQLITE_OK;
}

int file_size(sqlite3_file* base, sqlite3_int64* out) {
  OpenFile& file = self(base);
  if (const int code = catch_up(file); code != SQLITE_OK) return code;
  auto size = file.is_main ? file.file->size() : file.files.wal_tail().size(*file.file);
  if (!size) return failed(file, std::move(size).error(), SQLITE_IOERR_FSTAT);
  *out = static_cast<sqlite3_int64>(*size);
  return SQLITE_OK;
}

int lock(sqlite3_file* base, int level) {
  OpenFile& file = self(base);
  return file.files.locks().lock_file(file.locks, static_cast<FileLock>(level)) ? SQLITE_OK
                                                                                : SQLITE_BUSY;
}

int unlock(sqlite3_file* base, int level) {
  OpenFile& file = self(base);
  file.files.locks().unlock_file(file.locks, static_cast<FileLock>(level));
  return SQLITE_OK;
}

int check_reserved_lock(sqlite3_file* base, int* out) {
  *out = self(base).files.locks().is_reserved() ? 1 : 0;
  return SQLITE_OK;
}

int file_control(sqlite3_file* base, int operation, void*) {
  OpenFile& file = self(base);
  if (operation == SQLITE_FCNTL_CKPT_START && file.access == FileAccess::copy)
    file.files.on_copy_start();
  return SQLITE_NOTFOUND;
}

int sector_size(sqlite3_file*) {
  return static_cast<int>(kPageBytes);
}

// Nothing is claimed that the simulated disk does not model.
int device_characteristics(sqlite3_file*) {
  return 0;
}

int shm_map(sqlite3_file* base, int number, int bytes, int extend, void volatile** out) {
  OpenFile& file = self(base);
  if (bytes != LockTable::kRegionBytes) return SQLITE_IOERR_SHMMAP;
  *out = file.files.locks().map(file.locks, static_cast<std::size_t>(number), extend != 0);
  return SQLITE_OK;
}

int shm_lock(sqlite3_file* base, int first, int count, int flags) {
  OpenFile& file = self(base);
  LockTable& locks = file.files.locks();
  if ((flags & SQLITE_SHM_UNLOCK) != 0) {
    constexpr int kWriter = 0;
    if (first == kWriter && file.access == FileAccess::write) {
      file.files.wal_gather().end_transaction();
      file.files.wal_tail().end_transaction();
    }
    locks.unlock_slots(file.locks, first, count);
    return SQLITE_OK;
  }
  const bool exclusive = (flags & SQLITE_SHM_EXCLUSIVE) != 0;
  // The slots of all that read the WAL, at once: SQLite is about to start it again.
  constexpr int kFirstReader = 4;
  const bool restarts = exclusive && first == kFirstReader && first + count == LockTable::kSlots;
  if (restarts && file.files.guard().wal_is_protected()) return SQLITE_BUSY;
  return locks.lock_slots(file.locks, first, count, exclusive) ? SQLITE_OK : SQLITE_BUSY;
}

void shm_barrier(sqlite3_file* base) {
  self(base).files.locks().barrier();
}

int shm_unmap(sqlite3_file* base, int) {
  OpenFile& file = self(base);
  file.files.locks().unmap(file.locks);
  return SQLITE_OK;
}

}  // namespace

const sqlite3_io_methods* file_methods() {
  static constexpr sqlite3_io_methods kMethods{.iVersion = 2,
                                               .xClose = &close,
                                               .xRead = &read,
                                               .xWrite = &write,
                                               .xTruncate = &truncate,
                                               .xSync = &sync,
                                               .xFileSize = &file_size,
                                               .xLock = &lock,
                                               .xUnlock = &unlock,
                                               .xCheckReservedLock = &check_reserved_lock,
                                               .xFileControl = &file_control,
                                               .xSectorSize = &sector_size,
                                               .xDeviceCharacteristics = &device_characteristics,
                                               .xShmMap = &shm_map,
                                               .xShmLock = &shm_lock,
                                               .xShmBarrier = &shm_barrier,
                                               .xShmUnmap = &shm_unmap,
                                               .xFetch = nullptr,
                                               .xUnfetch = nullptr};
  return &kMethods;
}

ReadsAhead::ReadsAhead(sqlite3* db) {
  sqlite3_file* file = nullptr;
  CHECK(sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, &file) == SQLITE_OK);
  CHECK(file->pMethods == file_methods() && sqlite3_txn_state(db, "main") == SQLITE_TXN_READ);
  main_ = &self(file);
  main_->ahead.emplace();
}

}  // namespace lockstep::sql
