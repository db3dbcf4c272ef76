#include "sql/restore/loader.h"

#include <sqlite3.h>
#include <sqlite3_work.h>

#include <algorithm>
#include <bit>
#include <optional>

#include "base/check.h"
#include "sql/exec/counters.h"
#include "sql/idempotency/carried_answers.h"
#include "sql/limits/memory.h"
#include "sql/restore/candidate.h"
#include "sql/restore/copy_rows.h"
#include "sql/restore/foreign_schema.h"
#include "sql/restore/staged_pieces.h"
#include "sql/util/big_endian.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {
namespace {

CommandResult refusal(std::string text) {
  CommandResult result;
  result.error = "cannot load the file: " + std::move(text);
  return result;
}

// The error, or "".
std::string check(Candidate& candidate, bool quick) {
  // What its own rules say of its rows is its owner's affair. Reads the schema, which may be long.
  std::string problem = candidate.try_out([](sqlite3* db, Authorizer& authorizer) {
    const TrustScope trust(authorizer, Trust::host);
    const char* const quiet = "PRAGMA ignore_check_constraints=1; SELECT 1 FROM sqlite_schema";
    const bool read = sqlite3_exec(db, quiet, nullptr, nullptr, nullptr) == SQLITE_OK;
    return read ? schema_objection(db) : std::string(sqlite3_errmsg(db));
  });
  if (problem.empty())
    problem = candidate.try_out([quick](sqlite3* db, Authorizer& authorizer) {
      return content_objection(db, authorizer, quick);
    });
  return problem;
}

// Makes it what a database of ours is, if it is not. With other pages it may become many times as
// long, and stands twice in temporary files, which a writer keeps in memory where the disk is full:
// so it has no more than `pages_left`; nullopt: any number.
std::string adapt(Candidate& candidate, Vfs& vfs, std::uint32_t page_bytes,
                  std::optional<std::uint64_t> pages_left) {
  std::string problem;
  if (candidate.ask("PRAGMA auto_vacuum", problem) == "0" && page_bytes == kPageBytes)
    return problem;
  candidate.ask("PRAGMA auto_vacuum=0", problem);
  candidate.ask("PRAGMA page_size=4096", problem);
  if (pages_left) vfs.limit_temp_files(2 * *pages_left * kPageBytes);
  candidate.vacuum(problem);
  vfs.limit_temp_files(~std::uint64_t{0});
  return problem;
}

// Fills `copy`, which is empty, with the rows of `source`. The bound is that of adapt().
std::string convert(Candidate& source, Candidate& copy, Vfs& vfs,
                    std::optional<std::uint64_t> pages_left) {
  if (pages_left) vfs.limit_temp_files(2 * *pages_left * kPageBytes);
  std::string problem = copy.try_out([&source](sqlite3* db, Authorizer& authorizer) {
    const TrustScope trust(authorizer, Trust::host);
    return copy_rows(source.handle(), db);
  });
  vfs.limit_temp_files(~std::uint64_t{0});
  return problem;
}

// SQLITE_DONE, or why not.
int replace_with(Connection& connection, Candidate& candidate, const wire::Room& room) {
  const auto pages = connection.value_of("PRAGMA page_count");
  if (!pages) return sqlite3_extended_errcode(connection.handle());
  connection.limit({}, room);
  // What a statement may make it grow by bounds no file: that is as long as it is.
  constexpr unsigned kAnyGrowth = 1U << 31;
  lockstep_sqlite3_let_grow(connection.handle(), kAnyGrowth, room.pages_max);
  connection.files().is_loading = true;
  const int code = candidate.move_into(connection.handle());
  connection.files().is_loading = false;
  Connection::unlimit_writes();
  return code;
}

}  // namespace

LoadVersion version_of_staged(std::string_view load) {
  return load.starts_with(kStagedV2) ? LoadVersion::v2 : LoadVersion::v1;
}

std::optional<std::string> refused_file(std::string_view bytes, LoadVersion version) {
  if (bytes.size() < kHeaderBytes || !bytes.starts_with(kMagic)) return "it is no SQLite database";
  if (page_bytes_of(bytes) < kPageBytesMin || !std::has_single_bit(page_bytes_of(bytes)))
    return "its header names no size that pages can have";
  constexpr std::uint32_t kLastEncoding = 3;  // UTF-16be
  if (version == LoadVersion::v2) {
    if (big32(bytes.data() + kEncodingAt) <= kLastEncoding) return std::nullopt;
    return "its header has an invalid text encoding";
  }
  if (bytes[kReservedAt] != 0) return "its pages have reserved bytes";
  if (big32(bytes.data() + kEncodingAt) > kUtf8) return kOnlyUtf8;
  return std::nullopt;
}

Result<std::optional<std::uint64_t>> pages_left_by(Connection& connection, const wire::Room& room) {
  if (room.pages_max == 0) return std::nullopt;
  TRY_ASSIGN(const std::string now, connection.value_of("PRAGMA page_count"));
  return room.pages_max - std::min<std::uint64_t>(room.pages_max, std::stoull(now));
}

namespace {

// The machine's failure, and no answer.
std::unexpected<Error> no_memory() {
  return fail(Errc::io, "no memory for the database to load");
}

// The connection was entered when this many allocations had been refused. `converts`: the rows
// are copied into a file of the native format first.
Result<CommandResult> take_over(Connection& connection, Candidate& source, FileSize size,
                                bool converts, const wire::Command& command, LogIndex at,
                                std::uint64_t refused_before) {
  // SQLite would read zeros there, and find no fault with them in the middle of a value.
  if (size.bytes % size.page_bytes != 0) return refusal(kCutShort);
  TRY_ASSIGN(const auto pages_left, pages_left_by(connection, command.room));
  std::string problem = check(source, size.bytes > kCheckedFully);
  std::optional<Candidate> copy;
  if (problem.empty() && converts) {
    if (!CandidateFile(connection.vfs()).append(empty_native_file()))
      return std::unexpected(connection.failure());
    // Inserting rows and building indexes takes more steps than checking them.
    constexpr std::uint64_t kMoreWork = 8;
    copy.emplace(FileSize{.bytes = kMoreWork * size.bytes, .page_bytes = kPageBytes}, connection,
                 command.seed);
    if (!copy->is_open())
      return refused_allocations() == refused_before ? std::unexpected(connection.failure())
                                                     : no_memory();
    problem = convert(source, *copy, connection.vfs(), pages_left);
  } else if (problem.empty()) {
    problem = adapt(source, connection.vfs(), size.page_bytes, pages_left);
  }
  Candidate& candidate = copy ? *copy : source;
  if (problem.empty()) problem = carry_answers(connection.handle(), candidate.handle(), at);
  // Our own answers could not be read: damage, which is mended, and no answer either.
  if (connection.is_fatal(SQLITE_OK)) return std::unexpected(connection.failure());
  if (refused_allocations() != refused_before) return no_memory();
  if (!problem.empty()) return refusal(std::move(problem));
  const CounterState counters = counters_of(connection.handle());
  const int code = replace_with(connection, candidate, command.room);
  set_counters(connection.handle(), counters);
  if (code == SQLITE_DONE) return CommandResult{};
  if (connection.is_fatal(code)) return std::unexpected(connection.failure());
  return refusal(sqlite3_errstr(code));
}

// Of the one that the connection's VFS has as kCandidateName.
Result<CommandResult> take_over_file(Connection& connection, FileSize size, bool converts,
                                     const wire::Command& command, LogIndex at,
                                     std::uint64_t refused_before) {
  Candidate candidate(size, connection, command.seed);
  if (!candidate.is_open())
    return refused_allocations() == refused_before ? std::unexpected(connection.failure())
                                                   : no_memory();
  return take_over(connection, candidate, size, converts, command, at, refused_before);
}

// Of several entries.
Result<CommandResult> load_staged(Connection& connection, LoosePieces& loose,
                                  const wire::Command& command, LogIndex at) {
  const auto step = wire::staged_step(command);
  const auto* const file = step ? std::get_if<wire::StagedFile>(&*step) : nullptr;
  if (file == nullptr) return refusal("malformed command");
  // It goes through each page once.
  TRY(connection.exec("PRAGMA cache_size=200"));
  connection.enter(command.stamp, command.seed);
  const std::uint64_t refused_before = refused_allocations();
  TRY_ASSIGN(const PutTogether made, put_together(connection, loose, *file, command.room));
  if (!made.problem.empty()) return refusal(made.problem);
  const bool converts = version_of_staged(file->load) == LoadVersion::v2 && !made.is_native;
  return take_over_file(connection, made.size, converts, command, at, refused_before);
}

}  // namespace

Result<CommandResult> load_database(Connection& connection, LoosePieces& loose,
                                    const wire::Command& command, LogIndex at) {
  CHECK(connection.role() == Role::loner && !connection.in_transaction());
  const TrustScope trust(connection.authorizer(), Trust::host);
  if (command.kind == wire::CommandKind::stage) return load_staged(connection, loose, command, at);
  const wire::BlobBytes* file = nullptr;
  if (command.statements.size() == 1 && command.statements[0].parameters.size() == 1)
    file = std::get_if<wire::BlobBytes>(&command.statements[0].parameters[0].value);
  if (file == nullptr) return refusal("malformed command");
  const auto version = command.statements[0].sql == kFileV2 ? LoadVersion::v2 : LoadVersion::v1;
  if (auto refused = refused_file(file->bytes, version)) return refusal(std::move(*refused));
  connection.enter(command.stamp, command.seed);
  const std::uint64_t refused_before = refused_allocations();
  const FileSize size{.bytes = file->bytes.size(), .page_bytes = page_bytes_of(file->bytes)};
  const bool converts = version == LoadVersion::v2 && !has_native_format(file->bytes);
  // In memory SQLite does not change the size of pages.
  if (converts || size.page_bytes != kPageBytes) {
    if (!CandidateFile(connection.vfs()).append(file->bytes))
      return std::unexpected(connection.failure());
    return take_over_file(connection, size, converts, command, at, refused_before);
  }
  Candidate candidate(file->bytes, connection, command.seed);
  if (!candidate.is_open()) return no_memory();
  return take_over(connection, candidate, size, false, command, at, refused_before);
}

}  // namespace lockstep::sql
