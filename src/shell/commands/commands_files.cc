// Dot-commands that read and write files: results, scripts, whole databases.
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "shell/commands/commands.h"
#include "shell/commands/shell.h"
#include "shell/output/progress.h"
#include "shell/session/dump.h"
#include "shell/session/import.h"
#include "shell/util/new_file.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

using client::Answer;
using client::Request;

constexpr std::string_view kSqliteHeader{"SQLite format 3\0", 16};

// The node has no such endpoint, or not yet.
bool is_missing(const Answer& answer) {
  return answer.status == 404 || answer.status == 501;
}

Status backup(Shell& shell, const Arguments& arguments) {
  Session& session = shell.session();
  TRY_ASSIGN(NewFile file, NewFile::create(arguments[0]));
  {
    Progress progress("backup");
    const client::Receiver receiver = [&](const Answer& head, std::string_view piece) {
      progress.set_total(head.announced);
      progress.add(piece.size());
      return file.write(piece);
    };
    TRY_ASSIGN(const Answer answer,
               session.nodes.ask({.target = "/db/backup"}, session.long_patience(),
                                 client::Repeat::never, receiver));
    if (answer.status != 200) return fail(Errc::refused, answered(answer));
  }
  TRY(file.complete());
  session.output.write("backup file written successfully\n");
  return {};
}

// A file as the body of a request.
struct Sent {
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file{nullptr, std::fclose};
  std::uint64_t bytes = 0;
  bool is_database = false;
};

Result<Sent> open_file(const std::string& path) {
  Sent sent;
  sent.file.reset(std::fopen(path.c_str(), "re"));
  struct stat about{};
  if (!sent.file || ::fstat(::fileno(sent.file.get()), &about) != 0)
    return fail(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
  if (!S_ISREG(about.st_mode)) return fail(Errc::invalid, path + " is no file");
  sent.bytes = static_cast<std::uint64_t>(about.st_size);
  std::string head(kSqliteHeader.size(), '\0');
  head.resize(std::fread(head.data(), 1, head.size(), sent.file.get()));
  sent.is_database = head == kSqliteHeader;
  if (sent.is_database && ::stat((path + "-wal").c_str(), &about) == 0 && about.st_size > 0)
    return fail(Errc::invalid,
                path + " is not all of its database, as " + path +
                    "-wal is not empty: send a copy (sqlite3 FILE \".backup COPY\")");
  std::rewind(sent.file.get());
  return sent;
}

// Sends the file, and `suffix` behind it.
Result<Answer> upload(Session& session, const std::string& target, const std::string& path,
                      Sent& sent, const std::string& suffix) {
  Progress progress(target, sent.bytes);
  std::string piece;
  bool suffixed = false;
  Request request{.method = "POST", .target = target};
  request.headers.emplace_back("Content-Type",
                               sent.is_database ? "application/octet-stream" : "text/plain");
  request.upload.bytes = sent.bytes + suffix.size();
  request.upload.next = [&]() -> Result<std::string_view> {
    piece.resize(1u << 18);
    piece.resize(std::fread(piece.data(), 1, piece.size(), sent.file.get()));
    if (std::ferror(sent.file.get()) != 0)
      return fail(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
    if (piece.empty() && !std::exchange(suffixed, true)) piece = suffix;
    progress.add(piece.size());
    return std::string_view(piece);
  };
  TRY_ASSIGN(Answer answer,
             session.nodes.ask(request, session.long_patience(), client::Repeat::never));
  if (answer.status != 200) return fail(Errc::refused, answered(answer));
  return answer;
}

// A dump switches foreign keys off, and on an rqlite node that outlives it. A Lockstep node, which
// is known by its settings, forgets it by itself. A user may load and yet not ask.
Result<std::string> pragma_after(Session& session) {
  constexpr unsigned kUnauthorized = 401;
  TRY_ASSIGN(const Answer status, session.nodes.ask({.target = "/status?key=store"},
                                                    session.patience(), client::Repeat::safely));
  if (status.status == kUnauthorized) return std::string();
  if (status.status != 200) return fail(Errc::refused, answered(status));
  TRY_ASSIGN(const Json store, parse_json(status.body));
  if (store.find("settings") != nullptr) return std::string();
  const Json* database = store.find("db_conf");
  const bool on = database != nullptr && database->text_of("fk_constraints") == "enabled";
  return std::string(on ? "\nPRAGMA foreign_keys=ON;\n" : "\nPRAGMA foreign_keys=OFF;\n");
}

// The answer of a load is that of /db/execute.
class FirstError final : public Results {
 public:
  void begin_rows(const Json&) override {}
  void row(const Json&) override {}
  Status statement(const Json& result) override {
    const auto error = result.text_of("error");
    if (!error.empty()) return fail(Errc::refused, std::string(error));
    return {};
  }
};

Status restore(Shell& shell, const Arguments& arguments) {
  TRY(shell.runner().check_outside());
  Session& session = shell.session();
  TRY_ASSIGN(Sent sent, open_file(arguments[0]));
  std::string suffix;
  if (!sent.is_database) {
    TRY_ASSIGN(suffix, pragma_after(session));
  }
  TRY_ASSIGN(const Answer answer, upload(session, "/db/load", arguments[0], sent, suffix));
  FirstError errors;
  ResultsReader reader(errors);
  TRY(reader.put(answer.body));
  TRY(reader.finish());
  session.output.write("Database restored successfully.\n");
  return {};
}

Status boot(Shell& shell, const Arguments& arguments) {
  TRY(shell.runner().check_outside());
  TRY_ASSIGN(Sent sent, open_file(arguments[0]));
  if (!sent.is_database) return fail(Errc::invalid, arguments[0] + " is no SQLite database");
  TRY(upload(shell.session(), "/boot", arguments[0], sent, {}));
  shell.session().output.write("Node booted successfully.\n");
  return {};
}

// "a,b" "c" as three names.
std::vector<std::string> names_of(std::span<const std::string> arguments) {
  std::vector<std::string> names;
  for (std::string_view each : arguments) {
    while (!each.empty()) {
      const std::size_t comma = std::min(each.find(','), each.size());
      if (const auto name = trimmed(each.substr(0, comma)); !name.empty()) names.emplace_back(name);
      each.remove_prefix(std::min(comma + 1, each.size()));
    }
  }
  return names;
}

Status dump_into(Session& session, const std::vector<std::string>& tables, const DumpTarget& into) {
  std::string target = "/db/backup?fmt=sql";
  for (const std::string& each : tables)
    target += (&each == &tables.front() ? "&tables=" : "%2C") + url_escaped(each);
  const client::Receiver receiver = [&](const Answer&, std::string_view piece) {
    return into.write(piece);
  };
  TRY_ASSIGN(const Answer answer, session.nodes.ask({.target = target}, session.long_patience(),
                                                    client::Repeat::never, receiver));
  if (answer.status == 200) return {};
  if (!is_missing(answer)) return fail(Errc::refused, answered(answer));
  return dump(session, tables, into);
}

// Without a file it goes where results go, once it is complete.
Status dump_to_output(Session& session) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::tmpfile(), std::fclose);
  const auto failure = [] {
    return fail(Errc::io, std::string("cannot write a temporary file: ") + std::strerror(errno));
  };
  if (!file) return failure();
  const auto write = [&](std::string_view text) -> Status {
    if (std::fwrite(text.data(), 1, text.size(), file.get()) != text.size()) return failure();
    return {};
  };
  const auto clear = [&]() -> Status {
    if (std::fflush(file.get()) != 0 || ::ftruncate(::fileno(file.get()), 0) != 0) return failure();
    std::rewind(file.get());
    return {};
  };
  TRY(dump_into(session, {}, {.write = write, .clear = clear}));
  if (std::fflush(file.get()) != 0) return failure();
  std::rewind(file.get());
  std::string piece(1u << 16, '\0');
  while (const std::size_t size = std::fread(piece.data(), 1, piece.size(), file.get()))
    session.output.write(std::string_view(piece).substr(0, size));
  return {};
}

Status dump_database(Shell& shell, const Arguments& arguments) {
  Session& session = shell.session();
  if (arguments.empty()) return dump_to_output(session);
  TRY_ASSIGN(NewFile file, NewFile::create(arguments[0]));
  {
    Progress progress("dump");
    const auto write = [&](std::string_view text) {
      progress.add(text.size());
      return file.write(text);
    };
    TRY(dump_into(session, names_of(std::span(arguments).subspan(1)),
                  {.write = write, .clear = [&] { return file.clear(); }}));
  }
  TRY(file.complete());
  session.output.write("SQL text file written successfully\n");
  return {};
}

Status redirect(Shell& shell, const Arguments& arguments) {
  return shell.session().output.redirect(
      arguments.empty() || arguments[0] == "stdout" ? std::string() : arguments[0]);
}

Status read(Shell& shell, const Arguments& arguments) {
  Status done = shell.read_file(arguments[0]);
  if (!done) shell.runner().miss_statements();
  return done;
}

Status import(Shell& shell, const Arguments& arguments) {
  TRY(shell.runner().check_outside());
  return import_csv(shell.session(), arguments[0], arguments[1], shell.runner().foreign_keys());
}

constexpr Command kFileCommands[] = {
    {".backup", "FILE", "Write the database to a SQLite file", 1, 1, backup},
    {".boot", "FILE", "Make a SQLite file the database of a cluster of one node", 1, 1, boot},
    {".dump", "[FILE [TABLE,...]]", "Write the database, or the tables, as SQL text", 0, 99,
     dump_database},
    {".import", "FILE TABLE", "Insert the lines of a CSV file, whose first line names the columns",
     2, 2, import},
    {".output", "[FILE]", "Send results to a file, or to the terminal again", 0, 1, redirect},
    {".read", "FILE", "Run the statements and commands in a file", 1, 1, read},
    {".restore", "FILE", "Load a SQLite file or SQL text, in place of the database", 1, 1, restore},
};

}  // namespace

std::span<const Command> file_commands() {
  return kFileCommands;
}

}  // namespace lockstep::shell
