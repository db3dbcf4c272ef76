#include "shell/session/restore.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <optional>
#include <utility>

#include "base/sqlite_tables.h"
#include "base/text/encrypted_file.h"
#include "base/text/sql_splitter.h"
#include "base/text/sql_tokens.h"
#include "base/utf8.h"
#include "shell/output/progress.h"
#include "shell/session/ready_node.h"
#include "shell/session/session.h"
#include "shell/util/input_file.h"
#include "shell/util/side_files.h"
#include "shell/util/statement_text.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kUploadChunkBytes = 1U << 18;

// A dump writes a virtual table into sqlite_schema, which it calls by either name.
bool creates_table(std::string_view sql) {
  const std::string_view verb = next_token(sql);
  std::string_view word = next_token(sql);
  if (is_keyword(verb, "insert")) {
    const std::string name = bare_name(next_token(sql));
    return name == "sqlite_schema" || name == "sqlite_master";
  }
  if (is_keyword(word, "virtual")) word = next_token(sql);
  if (!is_keyword(verb, "create") || !is_keyword(word, "table")) return false;
  do word = next_token(sql);
  while (is_one_of(word, {"if", "not", "exists"}));
  return !bare_name(word).starts_with("sqlite_");
}

// Reads SQL text in chunks, and finds the reasons why loading it would not restore a database.
class DumpCheck {
 public:
  Status add(std::string_view chunk) {
    pending_ += chunk;
    // Only whole lines are checked, because a chunk may end inside a character.
    const std::size_t last = chunk.rfind('\n');
    if (chunk.contains('\0')) return check_lines(pending_.size());
    if (last == std::string_view::npos) return {};
    return check_lines(pending_.size() - chunk.size() + last + 1);
  }

  Status finish() {
    TRY(check_lines(pending_.size()));
    if (const auto statement = splitter_.rest()) see(*statement);
    if (begin_line_ != 0)
      return fail(Errc::invalid, "the transaction that begins on line " +
                                     std::to_string(begin_line_) +
                                     " has no COMMIT, so the dump is probably truncated");
    if (rolled_back_) return fail(Errc::invalid, kDumpRollsBack);
    if (!has_statements_) return fail(Errc::invalid, "the file has no SQL statements to restore");
    return {};
  }

  [[nodiscard]] bool has_tables() const { return has_tables_; }

 private:
  Status check_lines(std::size_t bytes) {
    for (std::string_view rest(pending_.data(), bytes); !rest.empty(); ++line_) {
      const std::string_view line = rest.substr(0, std::min(rest.find('\n'), rest.size() - 1) + 1);
      rest.remove_prefix(line.size());
      if (line.contains('\0'))
        return fail(Errc::invalid, "line " + std::to_string(line_) +
                                       " has a zero byte, so the file is neither a SQLite "
                                       "database nor SQL text in UTF-8");
      if (!is_valid_utf8(line))
        return fail(Errc::invalid, "line " + std::to_string(line_) + ' ' + kNotUtf8);
    }
    splitter_.add({pending_.data(), bytes});
    pending_.erase(0, bytes);
    while (const auto statement = splitter_.next()) see(*statement);
    return {};
  }

  void see(const SplitStatement& statement) {
    using Kind = client::Statement::Kind;
    // Most of a dump is INSERTs, which would take long to classify.
    if (std::string_view sql = statement.sql; is_keyword(next_token(sql), "insert")) {
      has_statements_ = true;
      has_tables_ = has_tables_ || creates_table(statement.sql);
      return;
    }
    const client::Statement classified(statement.sql);
    const Kind kind = classified.is_malformed ? Kind::write : classified.kind;
    if (switches_foreign_keys(classified)) return;
    has_statements_ = true;
    has_tables_ = has_tables_ || creates_table(statement.sql);
    if (kind == Kind::begin || kind == Kind::begin_deferred) begin_line_ = statement.line;
    if (kind != Kind::commit && kind != Kind::rollback) return;
    begin_line_ = 0;
    rolled_back_ = kind == Kind::rollback;
  }

  SqlSplitter splitter_;
  std::string pending_;
  std::uint64_t line_ = 1;
  std::uint64_t begin_line_ = 0;  // The line of the open transaction's BEGIN, or 0.
  bool rolled_back_ = false;      // The last transaction ended with ROLLBACK.
  bool has_statements_ = false;
  bool has_tables_ = false;
};

// The body of the request: the user's file, or a temporary file if the bytes had to be converted.
struct RestoreBody {
  std::string path;
  InputFile input;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> copy{nullptr, std::fclose};
  struct stat opened{};
  std::uint64_t bytes = 0;
  bool is_database = false;
  bool has_tables = true;

  [[nodiscard]] int descriptor() const { return copy ? ::fileno(copy.get()) : input.descriptor(); }

  [[nodiscard]] Status check_unchanged() const {
    if (!S_ISREG(opened.st_mode)) return {};
    struct stat now{};
    if (::fstat(input.descriptor(), &now) != 0 || now.st_size != opened.st_size ||
        now.st_mtim.tv_sec != opened.st_mtim.tv_sec ||
        now.st_mtim.tv_nsec != opened.st_mtim.tv_nsec)
      return fail(Errc::invalid, path +
                                     " changed while it was read, so nothing was restored; stop "
                                     "the program that writes to it");
    return is_database ? check_self_contained(path) : Status{};
  }
};

std::unexpected<Error> copy_failure(const std::string& path) {
  return fail(Errc::io, "cannot write a temporary copy of " + path + ": " + std::strerror(errno));
}

// Reads the whole input, checks it if it is text, and makes the temporary copy if one is needed.
Status scan_body(Session& session, RestoreBody& body, std::string_view chunk) {
  const auto with_path = [&](const Status& status) -> Status {
    if (status) return {};
    return fail(status.error().code, "cannot restore " + body.path + ": " + status.error().text);
  };
  DumpCheck check;
  while (!chunk.empty()) {
    if (session.is_interrupted()) return fail(Errc::refused, "interrupted");
    if (!body.is_database) TRY(with_path(check.add(chunk)));
    if (body.copy && std::fwrite(chunk.data(), 1, chunk.size(), body.copy.get()) != chunk.size())
      return copy_failure(body.path);
    body.bytes += chunk.size();
    TRY_ASSIGN(chunk, body.input.next());
  }
  if (body.copy && std::fflush(body.copy.get()) != 0) return copy_failure(body.path);
  if (body.is_database) return {};
  TRY(with_path(check.finish()));
  body.has_tables = check.has_tables();
  return {};
}

Result<RestoreBody> prepare_body(Session& session, const std::string& path, bool allows_text) {
  TRY_ASSIGN(InputFile input, InputFile::open(path));
  RestoreBody body{.path = path, .input = std::move(input)};
  if (::fstat(body.input.descriptor(), &body.opened) != 0)
    return fail(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
  std::string head;
  while (head.size() < kSqliteHeader.size()) {
    TRY_ASSIGN(const std::string_view chunk, body.input.next());
    if (chunk.empty()) break;
    head += chunk;
  }
  if (head.empty()) return fail(Errc::invalid, path + " is empty, so there is nothing to restore");
  if (head.starts_with(kEncryptionMagic))
    return fail(Errc::invalid, path + " is " + std::string(kEncryptedBackup));
  body.is_database = head.starts_with(kSqliteHeader);
  if (!body.is_database && !allows_text)
    return fail(Errc::invalid, path + " is not a SQLite database; use .restore for SQL text");
  if (body.is_database) TRY(check_self_contained(path));
  if (body.input.is_converted() || !S_ISREG(body.opened.st_mode)) {
    body.copy.reset(std::tmpfile());
    if (!body.copy) return copy_failure(path);
  }
  if (body.is_database && !body.copy) {
    body.bytes = body.input.size();
  } else {
    TRY(scan_body(session, body, head));
  }
  // The node refuses a file whose schema cannot be read.
  const auto read = [&body](std::uint64_t offset, std::span<char> bytes) {
    return std::cmp_equal(
        ::pread(body.descriptor(), bytes.data(), bytes.size(), static_cast<off_t>(offset)),
        bytes.size());
  };
  if (body.is_database) body.has_tables = count_sqlite_tables(read) != 0U;
  return body;
}

// With a mistyped name, the commands .backup and .dump of sqlite3 succeed and give a database
// without tables. A script may empty a database this way on purpose, so only a person is asked.
Status confirm_replacement(Session& session, const RestoreBody& body) {
  if (body.has_tables) return {};
  const auto tables = session.rows_of(
      "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'", "weak",
      IfNotReady::wait);
  if (tables && tables->empty()) return {};
  session.note("Warning: " + body.path + " has no tables, so restoring it deletes " +
               (tables ? "the " + counted(tables->size(), "table") : "all tables") +
               " of the database" + session.place);
  const bool is_typed = session.confirm && session.place.empty();
  if (!is_typed || session.confirm("Restore it anyway? [y/N] ")) return {};
  return fail(Errc::refused, "the restore was cancelled, and nothing was changed");
}

// Sends the body, followed by `suffix`.
Result<client::Answer> upload_once(Session& session, const std::string& target,
                                   const RestoreBody& body, const std::string& suffix) {
  Progress progress("upload", body.bytes);
  std::string chunk;
  std::uint64_t offset = 0;
  client::Request request{.method = "POST", .target = target};
  request.headers.emplace_back("Content-Type",
                               body.is_database ? "application/octet-stream" : "text/plain");
  request.upload.bytes = body.bytes + suffix.size();
  request.upload.next = [&]() -> Result<std::string_view> {
    if (offset == body.bytes) return std::string_view(suffix);
    chunk.resize(std::min<std::uint64_t>(kUploadChunkBytes, body.bytes - offset));
    const ssize_t got =
        ::pread(body.descriptor(), chunk.data(), chunk.size(), static_cast<off_t>(offset));
    if (got < 0) return fail(Errc::io, "cannot read " + body.path + ": " + std::strerror(errno));
    chunk.resize(static_cast<std::size_t>(got));
    offset += chunk.size();
    // Holding back the last chunk makes the node discard the upload.
    if (got == 0 || offset == body.bytes) TRY(body.check_unchanged());
    progress.add(chunk.size());
    return std::string_view(chunk);
  };
  return session.nodes.ask(request, session.long_patience(), client::Repeat::never);
}

Result<client::Answer> upload_body(Session& session, const std::string& target,
                                   const RestoreBody& body, const std::string& suffix) {
  session.has_sent_write = true;
  auto answer = ask_when_ready(session, [&] { return upload_once(session, target, body, suffix); });
  if (!answer && answer.error().code == Errc::unknown)
    return fail(Errc::unknown, answer.error().text + "; the restore may or may not take effect");
  if (answer && answer->status != 200)
    return std::unexpected(session.failure_of(*answer, {}, "load"));
  return answer;
}

// A dump turns foreign keys off, and an rqlite node keeps that setting after the request. A
// Lockstep node, which has "settings" in its status, does not. A user may be allowed to load but
// not to read the status.
Result<std::string> pragma_after(Session& session) {
  TRY_ASSIGN(const client::Answer status,
             session.nodes.ask({.target = "/status?key=store"}, session.patience(),
                               client::Repeat::safely));
  if (status.status == kUnauthorized) return std::string();
  if (status.status != 200) return fail(Errc::refused, session.refusal(status));
  TRY_ASSIGN(const Json store, parse_json(status.body));
  if (store.find("settings") != nullptr) return std::string();
  const Json* database = store.find("db_conf");
  const bool on = database != nullptr && database->text_of("fk_constraints") == "enabled";
  return '\n' + foreign_keys_pragma(on) + ";\n";
}

}  // namespace

Status restore_file(Session& session, const std::string& path, bool replace) {
  TRY_ASSIGN(const RestoreBody body, prepare_body(session, path, true));
  if (replace || body.is_database) TRY(confirm_replacement(session, body));
  const bool replaces_by_text = replace && !body.is_database;
  std::string suffix;
  if (!body.is_database && !replace) {
    TRY_ASSIGN(suffix, pragma_after(session));
  }
  TRY_ASSIGN(
      const client::Answer answer,
      upload_body(session, replaces_by_text ? "/db/load?replace" : "/db/load", body, suffix));
  const Status loaded = session.first_failure_in(answer);
  if (loaded && replaces_by_text) {
    // A node that replaces the database returns no result for the statements.
    TRY_ASSIGN(const Json response, parse_json(answer.body));
    if (!response.find("results")->items.empty())
      return fail(Errc::refused, "the node does not support --replace, and ran " + path +
                                     " against the existing database");
  }
  if (loaded) return {};
  if (loaded.error().code == Errc::unknown)
    return fail(Errc::unknown,
                "the outcome of restoring " + path + " is unknown: " + loaded.error().text);
  std::string text = "cannot restore " + path + ": " + statement_error(loaded.error().text);
  if (!body.is_database && !replace && text.contains("already exists"))
    text += "; to replace the whole database, use .restore --replace";
  return fail(loaded.error().code, std::move(text));
}

Status boot_file(Session& session, const std::string& path) {
  TRY_ASSIGN(const RestoreBody body, prepare_body(session, path, false));
  TRY(confirm_replacement(session, body));
  TRY(upload_body(session, "/boot", body, {}));
  return {};
}

}  // namespace lockstep::shell
