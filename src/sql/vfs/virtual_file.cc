#include "sql/vfs/virtual_file.h"

#include <algorithm>
#include <utility>

#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

struct SqliteVirtualFile {
  sqlite3_file base;
  VirtualFile* open;
};
static_assert(sizeof(SqliteVirtualFile) <= sizeof(SqliteFile));

VirtualFile& virtual_file_of(sqlite3_file* base) {
  return *reinterpret_cast<SqliteVirtualFile*>(base)->open;
}

bool is_virtual_journal(const sqlite3_file* base);

// Runs `operation` on the file unless an earlier one has failed. Returns SQLite's result code.
template <class Operation>
int with_virtual_file(sqlite3_file* base, Operation operation) {
  VirtualFile& self = virtual_file_of(base);
  const bool is_journal = is_virtual_journal(base);
  if (!self.failure && !is_journal && (self.interruption.asked() || self.interruption.is_put_off()))
    self.failure = Error{Errc::cancelled, "the write was interrupted"};
  if (self.failure) return SQLITE_IOERR;
  Status done = operation(is_journal ? self.journal : self.file);
  if (done) return SQLITE_OK;
  self.failure = std::move(done).error();
  return SQLITE_IOERR;
}

int virtual_read(sqlite3_file* base, void* into, int bytes, sqlite3_int64 offset) {
  const std::span<char> buffer(static_cast<char*>(into), static_cast<std::size_t>(bytes));
  std::size_t got = 0;
  const int code = with_virtual_file(base, [&](env::File& file) -> Status {
    TRY_ASSIGN(got, file.read(static_cast<std::uint64_t>(offset), buffer));
    return {};
  });
  if (code != SQLITE_OK || got == buffer.size()) return code;
  std::ranges::fill(buffer.subspan(got), '\0');
  return SQLITE_IOERR_SHORT_READ;
}

int virtual_write(sqlite3_file* base, const void* from, int bytes, sqlite3_int64 offset) {
  return with_virtual_file(base, [&](env::File& file) {
    return file.write(static_cast<std::uint64_t>(offset),
                      {static_cast<const char*>(from), static_cast<std::size_t>(bytes)});
  });
}

int virtual_truncate(sqlite3_file* base, sqlite3_int64 size) {
  return with_virtual_file(
      base, [size](env::File& file) { return file.truncate(static_cast<std::uint64_t>(size)); });
}

int virtual_size(sqlite3_file* base, sqlite3_int64* out) {
  return with_virtual_file(base, [out](env::File& file) -> Status {
    TRY_ASSIGN(const std::uint64_t size, file.size());
    *out = static_cast<sqlite3_int64>(size);
    return {};
  });
}

int virtual_is_reserved(sqlite3_file* /*base*/, int* out) {
  *out = 0;
  return SQLITE_OK;
}

// Clients read the modes of the real database, not those of the executor's connection.
int virtual_control(sqlite3_file* /*base*/, int operation, void* argument) {
  if (operation != SQLITE_FCNTL_PRAGMA) return SQLITE_NOTFOUND;
  const std::span<char*, 3> pragma(static_cast<char**>(argument), 3);  // Result, name and value.
  const bool is_journal = sqlite3_stricmp(pragma[1], "journal_mode") == 0;
  if (pragma[2] != nullptr || (!is_journal && sqlite3_stricmp(pragma[1], "locking_mode") != 0))
    return SQLITE_NOTFOUND;
  pragma[0] = sqlite3_mprintf("%s", is_journal ? "wal" : "normal");
  return pragma[0] != nullptr ? SQLITE_OK : SQLITE_NOMEM;
}

// The file has one connection and is never durable, so locks and syncs do nothing.
constexpr sqlite3_io_methods kVirtualMethods{
    .iVersion = 1,
    .xClose = [](sqlite3_file*) { return SQLITE_OK; },
    .xRead = &virtual_read,
    .xWrite = &virtual_write,
    .xTruncate = &virtual_truncate,
    .xSync = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xFileSize = &virtual_size,
    .xLock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xCheckReservedLock = &virtual_is_reserved,
    .xFileControl = &virtual_control,
    .xSectorSize = [](sqlite3_file*) { return 0; },
    .xDeviceCharacteristics =
        [](sqlite3_file*) { return SQLITE_IOCAP_POWERSAFE_OVERWRITE | SQLITE_IOCAP_SAFE_APPEND; },
    .xShmMap = nullptr,
    .xShmLock = nullptr,
    .xShmBarrier = nullptr,
    .xShmUnmap = nullptr,
    .xFetch = nullptr,
    .xUnfetch = nullptr};

// Closing deletes the journal.
constexpr sqlite3_io_methods kVirtualJournalMethods = [] {
  sqlite3_io_methods methods = kVirtualMethods;
  methods.xClose = [](sqlite3_file* base) {
    return virtual_file_of(base).journal.truncate(0) ? SQLITE_OK : SQLITE_IOERR_CLOSE;
  };
  return methods;
}();

bool is_virtual_journal(const sqlite3_file* base) {
  return base->pMethods == &kVirtualJournalMethods;
}

}  // namespace

void open_virtual_file(VirtualFile& file, sqlite3_file* out) {
  *reinterpret_cast<SqliteVirtualFile*>(out) = {.base = {&kVirtualMethods}, .open = &file};
}

void open_virtual_journal(VirtualFile& file, sqlite3_file* out) {
  *reinterpret_cast<SqliteVirtualFile*>(out) = {.base = {&kVirtualJournalMethods}, .open = &file};
}

}  // namespace lockstep::sql
