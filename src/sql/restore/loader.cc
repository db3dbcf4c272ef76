#include "sql/restore/loader.h"

#include <sqlite3.h>

#include <algorithm>
#include <bit>
#include <optional>

#include "base/check.h"
#include "sql/exec/own_tables.h"
#include "sql/idempotency/carried_answers.h"
#include "sql/limits/memory.h"
#include "sql/restore/candidate.h"
#include "sql/restore/copy_rows.h"
#include "sql/restore/foreign_schema.h"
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

// The machine's failure, and no answer.
std::unexpected<Error> no_memory() {
  return fail(Errc::busy, "server busy: not enough memory to load the database; try again later");
}

// Why a candidate did not open.
std::unexpected<Error> not_open(Connection& connection) {
  return connection.is_fatal(SQLITE_OK) ? std::unexpected(connection.failure()) : no_memory();
}

// The next Candidate of the connection opens this file, which has no write-ahead file.
Status offer(Connection& connection, std::unique_ptr<env::File> file, std::uint64_t bytes) {
  TRY(file->write(kJournalAt, "\1\1"));
  connection.vfs().set_candidate({.file = std::move(file), .bytes = bytes});
  return {};
}

Result<std::unique_ptr<env::File>> file_of(Connection& connection, std::string_view bytes) {
  constexpr std::size_t kStepBytes = 1u << 20;
  auto file = new_scratch_file(connection.files());
  for (std::size_t at = 0; at < bytes.size(); at += kStepBytes)
    TRY(file->write(at, bytes.substr(at, kStepBytes)));
  return file;
}

// `converts`: the rows are copied into a file of the native format first.
Result<CommandResult> take_over(Connection& connection, FileSize size, bool converts,
                                const wire::Command& command, LogIndex at) {
  const std::uint64_t refused_before = refused_allocations();
  Candidate source(size, connection, command.seed);
  if (!source.is_open()) return not_open(connection);
  std::string problem = check(source, size.bytes > kCheckedFully);
  std::optional<Candidate> copy;
  if (problem.empty() && converts) {
    TRY_ASSIGN(auto empty, file_of(connection, empty_native_file()));
    TRY(offer(connection, std::move(empty), kPageBytes));
    // Inserting rows and building indexes takes more steps than checking them.
    constexpr std::uint64_t kMoreWork = 8;
    copy.emplace(FileSize{.bytes = kMoreWork * size.bytes, .page_bytes = kPageBytes}, connection,
                 command.seed);
    if (!copy->is_open()) return not_open(connection);
    // With other pages it may become many times as long.
    if (command.room.pages_max != 0)
      connection.vfs().limit_temp_files(size.bytes +
                                        std::uint64_t{command.room.pages_max} * kPageBytes);
    problem = copy->try_out([&source](sqlite3* db, Authorizer& authorizer) {
      const TrustScope trust(authorizer, Trust::host);
      return copy_rows(source.handle(), db);
    });
    connection.vfs().limit_temp_files(~std::uint64_t{0});
  }
  Candidate& candidate = copy ? *copy : source;
  if (problem.empty()) problem = carry_answers(connection.handle(), candidate.handle(), at);
  // Our own answers could not be read: damage, which is mended, and no answer either.
  if (connection.is_fatal(SQLITE_OK)) return std::unexpected(connection.failure());
  if (refused_allocations() != refused_before) return no_memory();
  if (!problem.empty()) return refusal(std::move(problem));
  const CountersKept counters(connection.handle());
  const int code = candidate.move_into(connection.handle());
  if (connection.is_fatal(code)) return std::unexpected(connection.failure());
  TRY(connection.check_rolled_back());
  return code == SQLITE_DONE ? CommandResult{} : refusal(sqlite3_errstr(code));
}

// Errc::invalid: the command names no file.
Result<std::unique_ptr<env::File>> file_in(Connection& connection, Uploads& uploads,
                                           const wire::Command& command) {
  if (command.kind == wire::CommandKind::stage) {
    const auto step = wire::staged_step(command);
    if (step && std::holds_alternative<wire::StagedFile>(*step))
      return uploads.take(std::get<wire::StagedFile>(*step));
  } else if (command.statements.size() == 1 && command.statements[0].parameters.size() == 1) {
    const wire::Value& value = command.statements[0].parameters[0].value;
    if (const auto* const blob = std::get_if<wire::BlobBytes>(&value))
      return file_of(connection, blob->bytes);
  }
  return fail(Errc::invalid, "malformed command");
}

}  // namespace

std::optional<std::string> refused_file(std::string_view bytes) {
  if (bytes.size() < kHeaderBytes || !bytes.starts_with(kMagic)) return "it is no SQLite database";
  if (page_bytes_of(bytes) < kPageBytesMin || !std::has_single_bit(page_bytes_of(bytes)))
    return "its header names no size that pages can have";
  constexpr std::uint32_t kLastEncoding = 3;  // UTF-16be
  if (big32(bytes.data() + kEncodingAt) <= kLastEncoding) return std::nullopt;
  return "its header has an invalid text encoding";
}

Result<CommandResult> load_database(Connection& connection, Uploads& uploads,
                                    const wire::Command& command, LogIndex at) {
  CHECK(connection.role() == Role::executor && !connection.in_transaction());
  const TrustScope trust(connection.authorizer(), Trust::host);
  connection.enter(command.stamp, command.seed);
  auto file = file_in(connection, uploads, command);
  if (!file && file.error().code == Errc::invalid) return refusal(std::move(file).error().text);
  if (!file) return std::unexpected(std::move(file).error());
  std::string header(kHeaderBytes, '\0');
  TRY_ASSIGN(const std::size_t got, (*file)->read(0, header));
  header.resize(got);
  if (auto refused = refused_file(header)) return refusal(std::move(*refused));
  TRY_ASSIGN(const std::uint64_t bytes, (*file)->size());
  const FileSize size{.bytes = bytes, .page_bytes = page_bytes_of(header)};
  // SQLite would read zeros there, and find no fault with them in the middle of a value.
  if (size.bytes % size.page_bytes != 0) return refusal(kCutShort);
  TRY(offer(connection, std::move(*file), bytes));
  return take_over(connection, size, !has_native_format(header), command, at);
}

}  // namespace lockstep::sql
