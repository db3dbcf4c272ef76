#include "sql/restore/foreign_file.h"

#include <sqlite3.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"
#include "sql/backup/origin.h"
#include "sql/checksum/page_hash.h"
#include "sql/exec/computed_indexes.h"
#include "sql/exec/connection.h"
#include "sql/extensions.h"
#include "sql/idempotency/carried_answers.h"
#include "sql/restore/candidate.h"
#include "sql/restore/copy_rows.h"
#include "sql/restore/foreign_schema.h"
#include "sql/restore/loader.h"
#include "sql/util/big_endian.h"
#include "sql/util/file_header.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

// Fields of the header ("Database File Format", 1.3).
constexpr std::size_t kChangesAt = 24;
constexpr std::size_t kPagesValidForAt = 92;

constexpr LogIndex kFirstIndex{1};

constexpr std::string_view kRollbackMode("\1\1", 2);
constexpr std::string_view kWalMode("\2\2", 2);

std::unexpected<Error> refused(std::string why) {
  return fail(Errc::refused, std::move(why));
}

// What SQLite itself finds wrong is the file's fault, unless it was the disk.
std::unexpected<Error> refused_by_sqlite(Error error) {
  if (error.code == Errc::no_space || error.text.find("disk I/O") != std::string::npos)
    return std::unexpected(std::move(error));
  return refused(missing_extension(error.text).value_or("it is malformed: " + error.text));
}

Result<std::string> read_header(env::File& file) {
  std::string header(kHeaderBytes, '\0');
  TRY_ASSIGN(const std::size_t got, file.read(0, std::span<char>(header)));
  header.resize(got);
  if (auto why = refused_file(header)) return refused(std::move(*why));
  const std::uint32_t page_bytes = page_bytes_of(header);
  TRY_ASSIGN(const std::uint64_t bytes, file.size());
  if (bytes % page_bytes != 0) return refused(kCutShort);
  return header;
}

// As the pages of our databases lie, of which each is checked and counted.
bool is_as_ours(const std::string& header, std::uint64_t file_bytes) {
  const char* const at = header.data();
  return has_native_format(header) && big32(at + kChangesAt) == big32(at + kPagesValidForAt) &&
         std::uint64_t{big32(at + kPagesAt)} * kPageBytes == file_bytes;
}

Status check(Connection& connection) {
  // What its own rules say of its rows is its owner's affair.
  TRY(connection.exec("PRAGMA ignore_check_constraints=1"));
  const TrustScope trust(connection.authorizer(), Trust::host);
  if (std::string why = schema_objection(connection.handle()); !why.empty())
    return refused(std::move(why));
  refresh_computed_indexes(connection.handle());
  const std::string found = content_objection(connection.handle(), connection.authorizer());
  if (found.empty()) return {};
  const Errc code = connection.failure().code;
  return refused_by_sqlite({code == Errc::no_space ? code : Errc::corrupt, found});
}

// Answers to requests with a key stay, as their effects do; what else has that table's name does
// not.
Status take_over_answers(Connection& connection) {
  sqlite3* opened = nullptr;
  CHECK(sqlite3_open_v2(":memory:", &opened, SQLITE_OPEN_READWRITE | SQLITE_OPEN_MEMORY, nullptr) ==
        SQLITE_OK);
  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> nothing(opened, sqlite3_close);
  const TrustScope trust(connection.authorizer(), Trust::host);
  std::string problem = carry_answers(nothing.get(), connection.handle(), kFirstIndex, false);
  if (problem.empty()) problem = carry_changes(nothing.get(), connection.handle());
  return problem.empty() ? Status() : refused(std::move(problem));
}

// Its one transaction is kept in memory until it is over: nobody goes on after a crash.
Status check_and_clean(DatabaseFiles& files, const DatabaseOptions& options) {
  files.guard().open_main(true);
  auto connection = Connection::open_foreign(files, options);
  if (!connection) return refused_by_sqlite(std::move(connection).error());
  TRY((*connection)->exec("PRAGMA journal_mode=MEMORY"));
  TRY(check(**connection));
  return take_over_answers(**connection);
}

// Copies the rows into the temporary file "copy" of the reader's VFS.
Status copy_to_temp_file(Connection& reader) {
  FunctionState functions;
  StepBudget never_armed;
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2("copy", &opened, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                                   reader.vfs().name());
  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> copy(opened, close_connection);
  const bool is_open = code == SQLITE_OK && Connection::equip(opened, functions, never_armed);
  if (is_open) TRY(add_extensions(opened, nullptr));
  const TrustScope trust(reader.authorizer(), Trust::host);
  const std::string problem = is_open ? copy_rows(reader.handle(), opened) : sqlite3_errmsg(opened);
  if (problem.empty()) return {};
  return refused("it cannot be converted to UTF-8 and 4096-byte pages: " +
                 missing_extension(problem).value_or(problem));
}

// Writes it anew, row by row, into the staging file.
Status rebuild(DatabaseFiles& files, DatabaseOptions options) {
  options.temp_bytes_max = ~std::uint64_t{0} >> 1;
  TRY_ASSIGN(const auto connection, Connection::open(files, options, Role::reader));
  TRY(copy_to_temp_file(*connection));
  TRY_ASSIGN(const auto staged, files.disk().open(kStagedMain, env::OpenMode::create));
  TRY(staged->truncate(0));
  const KeptFile& copy = connection->vfs().copy();
  static constexpr Tunable<std::uint64_t> kChunkBytes{"import_copy_chunk_bytes", 1U << 20U};
  for (std::uint64_t at = 0; at < copy.bytes; at += kChunkBytes()) {
    std::string chunk(std::min(kChunkBytes(), copy.bytes - at), '\0');
    TRY(env::read_exactly(*copy.file, at, chunk));
    TRY(staged->write(at, chunk));
  }
  return {};
}

Result<std::uint64_t> hash_of_file(env::File& file, std::uint64_t pages) {
  std::uint64_t hash = 0;
  Page page;
  for (std::uint32_t number = 1; number <= pages; ++number) {
    if (number == kLockPage) continue;
    TRY(env::read_exactly(file, (std::uint64_t{number} - 1) * kPageBytes, page));
    hash += page_hash(number, page);
  }
  return hash;
}

}  // namespace

Status adopt_file(env::Disk& disk, const DatabaseOptions& options) {
  bool as_ours = false;
  {
    TRY_ASSIGN(const auto file, disk.open(kMainName, env::OpenMode::existing));
    TRY_ASSIGN(std::string unstamped, read_header(*file));
    clear_origin(unstamped);
    TRY(file->write(0, unstamped));
    TRY(file->write(kJournalAt, kRollbackMode));
    TRY(disk.open(kWalName, env::OpenMode::create));
    DatabaseFiles files(disk);
    TRY_ASSIGN(const std::uint64_t before, file->size());
    files.page_sums().begin_unknown(static_cast<std::uint32_t>(before / kPageBytes + 1));
    TRY(check_and_clean(files, options));
    TRY_ASSIGN(const std::string header, read_header(*file));
    TRY_ASSIGN(const std::uint64_t bytes, file->size());
    as_ours = is_as_ours(header, bytes);
    if (!as_ours) TRY(rebuild(files, options));
  }
  if (as_ours) TRY(disk.rename(kMainName, kStagedMain));
  ImageLabel label;
  {
    TRY_ASSIGN(const auto staged, disk.open(kStagedMain, env::OpenMode::existing));
    TRY(staged->write(kJournalAt, kWalMode));
    TRY_ASSIGN(label.main_bytes, staged->size());
    TRY_ASSIGN(label.state.page_sum, hash_of_file(*staged, label.main_bytes / kPageBytes));
  }
  label.state.index = kFirstIndex;
  label.state.term = Term{1};
  label.state.page_bytes = kPageBytes;
  return install_image(disk, label, {});
}

}  // namespace lockstep::sql
