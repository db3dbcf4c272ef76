#include "sql/backup/backup.h"

#include <sqlite3.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"
#include "sql/backup/dump.h"
#include "sql/exec/counters.h"
#include "sql/limits/meter.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {
namespace {

constexpr Tunable<std::size_t> kPieceBytes{"backup_stream_chunk_bytes", 64u << 10};
// In the header of the file: which journal its writers and its readers need.
constexpr char kRollbackJournal = 1;

BackupEnd write_file(Connection& connection, bool has_rollback_journal, const PutPiece& put) {
  // Begins the transaction's view, too.
  const auto count = connection.value_of("PRAGMA page_count");
  if (!count) return {.code = sqlite3_extended_errcode(connection.handle()), .error = {}};
  if (!connection.in_transaction()) return {.code = SQLITE_IOERR, .error = {}};  // see is_fatal()
  if (count->empty()) return {.code = SQLITE_NOMEM, .error = {}};
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(connection.handle(), "SELECT data FROM sqlite_dbpage", -1,
                                &statement, nullptr);
  const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owned(statement, &sqlite3_finalize);
  if (code != SQLITE_OK) return {.code = code, .error = {}};
  const auto pages = static_cast<unsigned>(std::stoul(*count));
  std::string piece;
  for (unsigned page = 1; page <= pages; ++page) {
    code = sqlite3_step(statement);
    if (code != SQLITE_ROW)
      return {.code = code == SQLITE_DONE ? SQLITE_CORRUPT : code, .error = {}};
    const auto* const bytes = static_cast<const char*>(sqlite3_column_blob(statement, 0));
    if (bytes == nullptr) return {.code = SQLITE_NOMEM, .error = {}};
    piece.reserve(kPieceBytes());
    piece.append(bytes, static_cast<std::size_t>(sqlite3_column_bytes(statement, 0)));
    if (page == 1 && has_rollback_journal)
      piece[kJournalAt] = piece[kJournalAt + 1] = kRollbackJournal;
    if (piece.size() < kPieceBytes() && page < pages) continue;
    if (!put(std::exchange(piece, {}))) return {.code = SQLITE_INTERRUPT, .error = {}};
  }
  return {};
}

// A reader may write for a scope: not to the database, which it has open for reading only.
struct WritesScope {
  explicit WritesScope(Connection& reader) : connection(reader) { set("PRAGMA query_only=0"); }
  ~WritesScope() { set("PRAGMA query_only=1"); }
  WritesScope(const WritesScope&) = delete;
  WritesScope& operator=(const WritesScope&) = delete;
  void set(const char* sql) const {
    // Not the read's, so that memory which the machine refuses is waited for.
    Meter nobodys;
    const MeterScope scope(nobodys);
    CHECK(connection.exec(sql));
  }
  Connection& connection;
};

BackupEnd make_copy(Connection& connection, bool is_plain) {
  const WritesScope writes(connection);
  // So that it ends when it is to.
  connection.budget().arm(true);
  connection.authorizer().omit_own_tables(is_plain);
  const int code =
      sqlite3_exec(connection.handle(), "VACUUM INTO 'copy'", nullptr, nullptr, nullptr);
  connection.authorizer().omit_own_tables(false);
  connection.budget().arm(false);
  // Later queries on this connection must not see the copy's last rowid and changes.
  set_counters(connection.handle(), {});
  return {.code = code, .error = code == SQLITE_OK ? "" : own_error(connection, code)};
}

BackupEnd write_vacuumed(Connection& connection, bool is_plain, const PutPiece& put) {
  CHECK(!connection.in_transaction());
  BackupEnd end = make_copy(connection, is_plain);
  const KeptFile& copy = connection.vfs().copy();
  for (std::uint64_t at = 0; at < copy.bytes && end.code == SQLITE_OK;) {
    std::string piece(std::min<std::uint64_t>(kPieceBytes(), copy.bytes - at), '\0');
    const auto got = copy.file->read(at, piece);
    if (!got || *got != piece.size())
      end.code = SQLITE_IOERR_READ;
    else if (!put(std::move(piece)))
      end.code = SQLITE_INTERRUPT;
    at += kPieceBytes();
  }
  // A VACUUM that has failed leaves a partial copy.
  connection.vfs().drop_copy();
  return end;
}

}  // namespace

std::string own_error(Connection& connection, int code) {
  const int kind = code & 0xff;
  if (kind == SQLITE_INTERRUPT || kind == SQLITE_NOMEM || connection.is_fatal(code)) return "";
  return connection.error_message();
}

BackupEnd write_backup(Connection& connection, const wire::Statement& form, const Origin& origin,
                       const PutPiece& put) {
  const TrustScope trust(connection.authorizer(), Trust::host);
  const PutPiece put_stamped = [&origin, &put, is_first = true](std::string piece) mutable {
    if (std::exchange(is_first, false)) write_origin(piece, origin);
    return put(std::move(piece));
  };
  if (form.sql == "vacuum" || form.sql == "plain")
    return write_vacuumed(connection, form.sql == "plain", put_stamped);
  CHECK(connection.in_transaction());
  if (form.sql == "wal" || form.sql == "delete")
    return write_file(connection, form.sql == "delete", put_stamped);
  CHECK(form.sql == "sql" || form.sql == "rowids");
  std::vector<std::string> tables;
  for (const wire::Parameter& table : form.parameters)
    tables.emplace_back(std::get<std::string_view>(table.value));
  const DumpSource source{
      .db = connection.handle(),
      .budget = connection.budget(),
      .error_of = [&connection](int code) { return own_error(connection, code); }};
  return write_dump(source, tables, put, form.sql == "rowids");
}

}  // namespace lockstep::sql
