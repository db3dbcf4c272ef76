#include "sql/restore/foreign_file.h"

#include <sqlite3.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "sql/backup/backup.h"
#include "sql/exec/connection.h"
#include "sql/idempotency/carried_answers.h"
#include "sql/restore/foreign_schema.h"
#include "sql/util/big_endian.h"
#include "sql/util/file_header.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

// Fields of the header ("Database File Format", 1.3).
constexpr std::size_t kChangesAt = 24;
constexpr std::size_t kLargestRootAt = 52;  // 0: without a pointer map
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
  return refused("it is malformed: " + error.text);
}

Result<std::string> read_header(env::File& file) {
  std::string header(kHeaderBytes, '\0');
  TRY_ASSIGN(const std::size_t got, file.read(0, std::span<char>(header)));
  if (got < kHeaderBytes || !header.starts_with(kMagic)) return refused("it is no SQLite database");
  if (big32(header.data() + kEncodingAt) > kUtf8) return refused(kOnlyUtf8);
  const std::uint32_t page_bytes = page_bytes_of(header);
  TRY_ASSIGN(const std::uint64_t bytes, file.size());
  if (page_bytes != 0 && bytes % page_bytes != 0) return refused(kCutShort);
  return header;
}

// As the pages of our databases lie, of which each is checked and counted.
bool is_as_ours(const std::string& header, std::uint64_t file_bytes) {
  const char* const at = header.data();
  return big16(at + kPageBytesAt) == kPageBytes && at[kReservedAt] == 0 &&
         big32(at + kLargestRootAt) == 0 &&
         big32(at + kChangesAt) == big32(at + kPagesValidForAt) &&
         std::uint64_t{big32(at + kPagesAt)} * kPageBytes == file_bytes;
}

Status check(Connection& connection) {
  // What its own rules say of its rows is its owner's affair.
  TRY(connection.exec("PRAGMA ignore_check_constraints=1"));
  const TrustScope trust(connection.authorizer(), Trust::host);
  if (std::string why = schema_objection(connection.handle()); !why.empty())
    return refused(std::move(why));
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
  std::string problem = carry_answers(nothing.get(), connection.handle(), kFirstIndex);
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

// Writes it anew, row by row, into the staging file.
Status rebuild(DatabaseFiles& files, DatabaseOptions options) {
  options.temp_bytes_max = ~std::uint64_t{0} >> 1;
  TRY_ASSIGN(const auto connection, Connection::open(files, options, Role::reader));
  TRY(connection->exec("PRAGMA page_size=4096;PRAGMA auto_vacuum=0"));
  int reserved = 0;
  CHECK(sqlite3_file_control(connection->handle(), "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved) ==
        SQLITE_OK);
  connection->limit_read({});
  TRY_ASSIGN(const auto staged, files.disk().open(kStagedMain, env::OpenMode::create));
  TRY(staged->truncate(0));
  std::uint64_t at = 0;
  Status written;
  const BackupEnd end =
      write_backup(*connection, {.sql = "vacuum", .parameters = {}}, [&](const std::string& piece) {
        written = staged->write(at, piece);
        at += piece.size();
        return written.has_value();
      });
  TRY(written);
  if (end.code != SQLITE_OK) return refused_by_sqlite(connection->failure());
  return {};
}

}  // namespace

Status adopt_file(env::Disk& disk, const DatabaseOptions& options) {
  bool as_ours = false;
  {
    TRY_ASSIGN(const auto file, disk.open(kMainName, env::OpenMode::existing));
    TRY(read_header(*file));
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
  }
  label.state.index = kFirstIndex;
  label.state.term = Term{1};
  label.state.page_bytes = kPageBytes;
  return install_image(disk, label, {});
}

}  // namespace lockstep::sql
