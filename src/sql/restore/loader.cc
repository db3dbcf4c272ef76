#include "sql/restore/loader.h"

#include <sqlite3.h>

#include <algorithm>
#include <bit>
#include <optional>

#include "base/check.h"
#include "base/text/encrypted_file.h"
#include "sql/backup/origin.h"
#include "sql/exec/computed_indexes.h"
#include "sql/exec/own_tables.h"
#include "sql/idempotency/carried_answers.h"
#include "sql/load_errors.h"
#include "sql/restore/autoincrement.h"
#include "sql/restore/copy_rows.h"
#include "sql/restore/foreign_schema.h"
#include "sql/restore/script_loader.h"
#include "sql/space_errors.h"
#include "sql/util/big_endian.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {
namespace {

CommandResult refusal(std::string_view reason) {
  return whole_error(std::string(kFileRefused) += reason);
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
      // An index that cannot be rebuilt is left to the check.
      refresh_computed_indexes(db);
      return content_objection(db, authorizer, quick);
    });
  return problem;
}

// Copies the rows of `source`, a file of `bytes`, into `copy`. Returns the error, or "".
std::string convert(const LoadContext& context, Candidate& source, std::uint64_t bytes,
                    Candidate& copy) {
  Vfs& vfs = context.connection.vfs();
  // With another page size the file may become many times as long.
  if (context.room.pages_max != 0)
    vfs.limit_temp_files(bytes + std::uint64_t{context.room.pages_max} * kPageBytes);
  std::string problem = copy.try_out([&source](sqlite3* db, Authorizer& authorizer) {
    const TrustScope trust(authorizer, Trust::host);
    return copy_rows(source.handle(), db);
  });
  vfs.limit_temp_files(~std::uint64_t{0});
  return problem;
}

// `converts`: the rows are copied into a file of the native format first.
Result<CommandResult> take_over(const LoadContext& context, std::unique_ptr<env::File> file,
                                FileSize size, bool converts, const Origin& origin, LogIndex at) {
  const bool has_own_stamp = !origin.cluster.is_nil() && origin.cluster == context.cluster;
  Connection& connection = context.connection;
  TRY_ASSIGN(auto candidate, Candidate::open(context, std::move(file), size));
  std::string problem = check(*candidate, size.bytes > kCheckedFully());
  if (problem.empty() && converts) {
    TRY_ASSIGN(auto empty, scratch_file_with(context, empty_native_file()));
    TRY_ASSIGN(auto copy, Candidate::open(context, std::move(empty),
                                          {.bytes = kPageBytes, .page_bytes = kPageBytes}));
    problem = convert(context, *candidate, size.bytes, *copy);
    candidate = std::move(copy);
  }
  if (problem.empty())
    problem = carry_answers(connection.handle(), candidate->handle(), at, has_own_stamp);
  if (problem.empty()) problem = carry_changes(connection.handle(), candidate->handle());
  if (problem.empty() && origin.keeps_autoincrement)
    problem = carry_autoincrement(connection.handle(), candidate->handle());
  TRY(context.check_resources());
  if (!problem.empty()) return refusal(missing_extension(problem).value_or(problem));
  const CountersKept counters(connection.handle());
  const int code = candidate->move_into(connection.handle());
  if (connection.is_fatal(code)) return std::unexpected(connection.failure());
  TRY(connection.check_rolled_back());
  return code == SQLITE_DONE ? CommandResult{} : refusal(sqlite3_errstr(code));
}

Result<CommandResult> replace_with(const LoadContext& context, std::unique_ptr<env::File> file,
                                   LogIndex at) {
  std::string header(kHeaderBytes, '\0');
  TRY_ASSIGN(const std::size_t got, file->read(0, header));
  header.resize(got);
  if (const auto refused = refused_file(header)) return refusal(*refused);
  TRY_ASSIGN(const std::uint64_t bytes, file->size());
  const FileSize size{.bytes = bytes, .page_bytes = page_bytes_of(header)};
  // SQLite would read zeros there, and find no fault with them in the middle of a value.
  if (size.bytes % size.page_bytes != 0) return refusal(kCutShort);
  const Origin origin = read_origin(header).value_or(Origin{});
  clear_origin(header);
  TRY(file->write(0, header));
  return take_over(context, std::move(file), size, !has_native_format(header), origin, at);
}

// Errc::invalid: the text is refused.
Result<CommandResult> load_content(const LoadContext& context, RequestRunner& runner,
                                   std::unique_ptr<env::File> content, LogIndex at) {
  const auto form = wire::load_form(context.command);
  if (form == wire::LoadForm::script) return run_script(context, runner, *content);
  if (form == wire::LoadForm::replacing_script) {
    TRY_ASSIGN(content, database_from_script(context, *content));
  }
  return replace_with(context, std::move(content), at);
}

// `bytes` is the size of the upload, which tells the space needed only if it is a SQLite file.
void explain_lack_of_space(const LoadContext& context, std::uint64_t bytes, std::string& error) {
  const std::size_t at = error.starts_with(kFileRefused) ? kFileRefused.size() : 0;
  if (!std::string_view(error).substr(at).starts_with(kFullPrefix)) return;
  const std::uint64_t pages_max = context.room.writes_max;
  if (wire::load_form(context.command) == wire::LoadForm::file && pages_max != 0 &&
      bytes > pages_max * kPageBytes)
    error = error.substr(0, at) + load_exceeds_free_space(bytes, pages_max);
  else if (error[at + kFullPrefix.size()] != ':')
    error = error.substr(0, at) + database_cannot_grow() + error.substr(at + kFullPrefix.size());
}

}  // namespace

std::optional<std::string> refused_file(std::string_view bytes) {
  if (bytes.starts_with(kEncryptionMagic)) return "it is " + std::string(kEncryptedBackup);
  if (bytes.size() < kHeaderBytes || !bytes.starts_with(kMagic))
    return "it is not a SQLite database";
  if (page_bytes_of(bytes) < kPageBytesMin || !std::has_single_bit(page_bytes_of(bytes)))
    return "its header has an invalid page size";
  constexpr std::uint32_t kLastEncoding = 3;  // UTF-16be
  if (big32(bytes.data() + kEncodingAt) <= kLastEncoding) return std::nullopt;
  return "its header has an invalid text encoding";
}

Result<CommandResult> load_database(const LoadContext& context, RequestRunner& runner,
                                    Uploads& uploads, LogIndex at) {
  Connection& connection = context.connection;
  const wire::Command& command = context.command;
  CHECK(connection.role() == Role::executor && !connection.in_transaction());
  const TrustScope trust(connection.authorizer(), Trust::host);
  connection.enter(command);
  std::unique_ptr<env::File> content;
  if (const auto step = wire::staged_step(command)) {
    content = uploads.take(std::get<wire::StagedFile>(*step));
    if (content == nullptr) return load_error(kUploadLost);
  } else if (const auto bytes = wire::content_of_load(command)) {
    TRY_ASSIGN(content, scratch_file_with(context, *bytes));
  } else {
    return refusal("malformed command");
  }
  TRY_ASSIGN(const std::uint64_t bytes, content->size());
  auto result = load_content(context, runner, std::move(content), at);
  explain_lack_of_space(context, bytes, result ? result->error : result.error().text);
  if (result || result.error().code != Errc::invalid) return result;
  return load_error(std::string(kTextRefused) + result.error().text);
}

}  // namespace lockstep::sql
