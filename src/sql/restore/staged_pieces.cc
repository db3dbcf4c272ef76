#include "sql/restore/staged_pieces.h"

#include <sqlite3.h>
#include <sqlite3_work.h>

#include <memory>
#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "sql/exec/own_tables.h"
#include "sql/restore/candidate.h"
#include "sql/restore/loader.h"
#include "sql/util/row_values.h"

namespace lockstep::sql {
namespace {

using Prepared = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

// What a page holds of a long value, and what else a row may take with the pages of the tree that
// may have to be split, and the table.
constexpr std::size_t kPageHolds = 4092;
constexpr std::size_t kPagesBeside = 32;

std::uint64_t pages_for(std::uint64_t bytes) {
  return bytes / kPageHolds + kPagesBeside;
}

Result<Prepared> prepare(Connection& connection, const char* sql) {
  const TrustScope trust(connection.authorizer(), Trust::host);
  sqlite3_stmt* statement = nullptr;
  if (sqlite3_prepare_v2(connection.handle(), sql, -1, &statement, nullptr) != SQLITE_OK)
    return std::unexpected(connection.failure());
  return Prepared(statement, sqlite3_finalize);
}

// True: a row.
Result<bool> step(Connection& connection, sqlite3_stmt* statement) {
  const TrustScope trust(connection.authorizer(), Trust::host);
  const int code = sqlite3_step(statement);
  if (code == SQLITE_ROW || code == SQLITE_DONE) return code == SQLITE_ROW;
  Error error = connection.failure();
  sqlite3_reset(statement);
  return std::unexpected(std::move(error));
}

std::uint64_t unsigned_at(sqlite3_stmt* statement, int column) {
  return static_cast<std::uint64_t>(sqlite3_column_int64(statement, column));
}

// Whether the database may still grow by so many pages.
Result<bool> may_grow(Connection& connection, std::uint64_t pages, const wire::Room& room) {
  TRY_ASSIGN(const auto left, pages_left_by(connection, room));
  return !left || pages <= *left;
}

constexpr char kNoRoom[] = "database or disk is full: no room for the file";
constexpr char kGivenUp[] = "it was given up before it was complete";

}  // namespace

StagedPieces::~StagedPieces() {
  sqlite3_finalize(last_);
  sqlite3_finalize(insert_);
}

void StagedPieces::forget() {
  if (!LOCKSTEP_BUG(staged_file_remembered)) newest_.reset();
}

bool StagedPieces::has_table() const {
  return sql::has_table(connection_.handle(), kPiecesTable);
}

Status StagedPieces::make_table() {
  CHECK(connection_.in_transaction());
  const ReservedNames names(connection_.handle());
  const CountersKept counters(connection_.handle());
  lockstep_sqlite3_let_grow(connection_.handle(), kPagesBeside, 0);
  return connection_.exec(kCreatePieces);
}

Status StagedPieces::prepare_once(sqlite3_stmt*& statement, const char* sql) {
  if (statement != nullptr) return {};
  TRY_ASSIGN(Prepared made, prepare(connection_, sql));
  statement = made.release();
  return {};
}

Result<StagedPieces::Newest> StagedPieces::newest() {
  if (newest_) return *newest_;
  Newest found;
  if (has_table()) {
    // Asked in every transaction from the first such file on.
    TRY(prepare_once(last_,
                     "SELECT load,at+bytes,stamp FROM sqlite_lockstep_load ORDER BY at DESC "
                     "LIMIT 1"));
    TRY_ASSIGN(const bool is_there, step(connection_, last_));
    if (is_there)
      found = {.load = std::string(blob_at(last_, 0)),
               .end = unsigned_at(last_, 1),
               .stamp = sqlite3_column_int64(last_, 2)};
    sqlite3_reset(last_);
  }
  if (!loose_.empty() && loose_.all().front().plain.offset == found.end) {
    const LoosePieces::Piece& last = loose_.all().back();
    found.end = last.plain.offset + last.plain.bytes;
    found.stamp = last.stamp;
  }
  newest_ = found;
  return found;
}

// One from far ahead is of a leader whose clock was wrong, and would keep others away as long.
bool StagedPieces::Newest::is_over_at(WallTime now) const {
  const std::int64_t since = now.unix_ms - stamp;
  return end > 0 && (since >= kPatienceMs || since <= -kPatienceMs);
}

Status StagedPieces::expire(WallTime now) {
  TRY_ASSIGN(const Newest last, newest());
  return last.is_over_at(now) ? drop_all() : Status();
}

// No page that becomes unused is overwritten: that would take as much of the write-ahead file as
// the pieces are long, and there may be no room for it. Unused pages are part of no hash.
Status StagedPieces::drop_all() {
  const CountersKept counters(connection_.handle());
  lockstep_sqlite3_let_grow(connection_.handle(), kPagesBeside, 0);
  TRY(connection_.exec("PRAGMA secure_delete=0"));
  TRY(connection_.exec("DELETE FROM sqlite_lockstep_load"));
  TRY(connection_.exec("PRAGMA secure_delete=1"));
  newest_ = Newest{};
  return {};
}

Result<CommandResult> StagedPieces::take(const wire::StagedPiece& piece,
                                         const wire::Command& command) {
  CHECK(connection_.in_transaction() && has_table());
  TRY_ASSIGN(const Newest last, newest());
  const bool goes_on = last.end > 0 && last.load == piece.load;
  if (last.end > 0 && !goes_on) return whole_error("another file is being loaded; try again later");
  if (piece.offset + piece.bytes <= last.end) return CommandResult{};
  if (piece.offset != last.end) return whole_error(kPieceMissing);
  TRY_ASSIGN(const bool has_room,
             may_grow(connection_, pages_for(piece.packed.size()), command.room));
  if (!has_room) return whole_error(kNoRoom);
  TRY(insert(piece, command.stamp.unix_ms));
  return CommandResult{};
}

Status StagedPieces::insert(const wire::StagedPiece& piece, std::int64_t stamp) {
  const CountersKept counters(connection_.handle());
  lockstep_sqlite3_let_grow(connection_.handle(),
                            static_cast<unsigned>(pages_for(piece.packed.size())), 0);
  TRY(prepare_once(insert_,
                   "INSERT INTO sqlite_lockstep_load(at,load,bytes,stamp,packed) "
                   "VALUES(?,?,?,?,?)"));
  sqlite3_bind_int64(insert_, 1, static_cast<std::int64_t>(piece.offset));
  sqlite3_bind_text64(insert_, 2, piece.load.data(), piece.load.size(), SQLITE_STATIC, SQLITE_UTF8);
  sqlite3_bind_int64(insert_, 3, piece.bytes);
  sqlite3_bind_int64(insert_, 4, stamp);
  sqlite3_bind_blob64(insert_, 5, piece.packed.data(), piece.packed.size(), SQLITE_STATIC);
  TRY(step(connection_, insert_));
  sqlite3_reset(insert_);
  sqlite3_clear_bindings(insert_);
  newest_ = {.load = std::string(piece.load), .end = piece.offset + piece.bytes, .stamp = stamp};
  return {};
}

Result<bool> StagedPieces::take_loose(const wire::Command& command) {
  const auto step = wire::staged_step(command);
  const auto* const piece = step ? std::get_if<wire::StagedPiece>(&*step) : nullptr;
  if (piece == nullptr || !command.key.empty()) return false;
  TRY_ASSIGN(const Newest last, newest());
  if (last.load != piece->load || last.end != piece->offset || last.is_over_at(command.stamp))
    return false;
  // Until the file is loaded a loose piece stands on each disk up to four times, for the log keeps
  // it: who has no room for that could neither go on nor make any. (The room that entries name is
  // half of a disk's.)
  const std::uint64_t end = piece->offset + piece->bytes;
  if (command.room.writes_max != 0 && command.room.writes_max < 3 * pages_for(end)) return false;
  TRY_ASSIGN(const bool has_room, may_grow(connection_, 2 * pages_for(end), command.room));
  std::string room;
  const auto plain = wire::unpack(*piece, room);
  if (!has_room || !plain) return false;
  TRY(loose_.add(*piece, *plain, command.stamp.unix_ms));
  newest_ = {.load = last.load, .end = end, .stamp = command.stamp.unix_ms};
  return true;
}

Result<bool> StagedPieces::outlive(const wire::Command& command) {
  TRY_ASSIGN(const Newest last, newest());
  if (last.is_over_at(command.stamp)) return false;
  const auto step = wire::staged_step(command);
  return !step || std::holds_alternative<wire::StagedPiece>(*step) ||
         std::visit([&last](const auto& each) { return each.load != last.load; }, *step);
}

Status StagedPieces::make_rows() {
  CHECK(connection_.in_transaction());
  TRY_ASSIGN(const Newest last, newest());
  std::string packed;
  for (const LoosePieces::Piece& each : loose_.all()) {
    TRY(loose_.read_as_sent(each, packed));
    TRY(insert({.load = last.load,
                .offset = each.plain.offset,
                .bytes = static_cast<std::uint32_t>(each.plain.bytes),
                .packed = packed},
               each.stamp));
  }
  return {};
}

Result<CommandResult> StagedPieces::drop(const wire::StagedDrop& drop) {
  CHECK(connection_.in_transaction());
  TRY_ASSIGN(const Newest last, newest());
  if (last.end > 0 && last.load == drop.load) TRY(drop_all());
  return CommandResult{};
}

Result<PutTogether> put_together(Connection& connection, LoosePieces& loose,
                                 const wire::StagedFile& file, const wire::Room& room) {
  PutTogether made{.size = {.bytes = file.bytes}, .problem = {}};
  const auto refused = [&made](std::string why) {
    made.problem = std::move(why);
    return made;
  };
  if (!has_table(connection.handle(), kPiecesTable)) return refused(kGivenUp);
  // It stands twice on the disk, here and in the write-ahead file, before the pieces go.
  TRY_ASSIGN(const bool has_room, may_grow(connection, file.bytes / kPageBytes + 1, room));
  if (!has_room) return refused(kNoRoom);
  TRY_ASSIGN(
      const Prepared rows,
      prepare(connection, "SELECT at,load,bytes,packed FROM sqlite_lockstep_load ORDER BY at"));
  CandidateFile out(connection.vfs());
  if (!loose.empty()) out.lay_over(*loose.file(), file.bytes);
  std::uint64_t end = 0;
  std::uint64_t hash = 0;
  std::string bytes;
  for (;;) {
    TRY_ASSIGN(const bool is_there, step(connection, rows.get()));
    if (!is_there) break;
    if (unsigned_at(rows.get(), 0) != end || blob_at(rows.get(), 1) != file.load)
      return refused(kGivenUp);
    auto piece = wire::unpack({.load = file.load,
                               .bytes = static_cast<std::uint32_t>(unsigned_at(rows.get(), 2)),
                               .packed = blob_at(rows.get(), 3)},
                              bytes);
    if (!piece) return refused(std::move(piece).error().text);
    if (end == 0) {
      if (auto why = refused_file(*piece, version_of_staged(file.load)))
        return refused(std::move(*why));
      made.size.page_bytes = page_bytes_of(*piece);
      made.is_native = has_native_format(*piece);
    }
    hash = hash64(*piece, hash);
    end += piece->size();
    if (!out.append(*piece)) return std::unexpected(connection.failure());
  }
  for (const LoosePieces::Piece& each : loose.all()) {
    if (each.plain.offset != end) return refused(kGivenUp);
    TRY(loose.read_plain(each, bytes));
    hash = hash64(bytes, hash);
    end += bytes.size();
  }
  if (end == 0) return refused(kGivenUp);
  if (end != file.bytes || hash != file.hash) return refused("it is not what was sent");
  return made;
}

}  // namespace lockstep::sql
