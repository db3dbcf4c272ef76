// Dot-commands that read and write files: results, scripts, whole databases.

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <functional>
#include <memory>
#include <utility>

#include "shell/commands/commands.h"
#include "shell/commands/shell.h"
#include "shell/output/progress.h"
#include "shell/session/import.h"
#include "shell/session/ready_node.h"
#include "shell/session/restore.h"
#include "shell/util/input_file.h"
#include "shell/util/new_file.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

using client::Answer;

// An older node ignores the parameter `plain`, and sends the internal tables.
Status check_plain(const Answer& head) {
  if (head.header("x-lockstep-plain") != nullptr) return {};
  return fail(Errc::refused,
              "the node cannot leave its internal tables out, so no file was written. Connect to "
              "a node of a release after 0.6.0, or omit --plain");
}

Status download(Session& session, const std::string& target, const client::Receiver& receiver) {
  const auto attempt = [&] {
    return session.nodes.ask({.target = target}, session.long_patience(), client::Repeat::never,
                             receiver);
  };
  TRY_ASSIGN(const Answer answer, ask_when_ready(session, attempt));
  if (answer.status == 200) return {};
  return fail(Errc::refused, session.refusal(answer, "backup"));
}

Status backup(Shell& shell, const Arguments& arguments) {
  Session& session = shell.session();
  Arguments files = arguments;
  const bool is_plain = std::erase(files, "--plain") > 0;
  if (files.size() != 1) return fail(Errc::invalid, "usage: .backup [--plain] FILE");
  TRY_ASSIGN(NewFile file, NewFile::create(expand_home(files[0])));
  {
    Progress progress("backup");
    const client::Receiver receiver = [&](const Answer& head, std::string_view piece) -> Status {
      if (is_plain) TRY(check_plain(head));
      progress.set_total(head.announced);
      progress.add(piece.size());
      return file.write(piece);
    };
    TRY(download(session, is_plain ? "/db/backup?plain" : "/db/backup", receiver));
  }
  TRY(file.complete());
  session.output.write_status("backup file written successfully\n");
  return {};
}

Status restore(Shell& shell, const Arguments& arguments) {
  TRY(shell.runner().check_outside());
  Arguments files = arguments;
  const bool replace = std::erase(files, "--replace") > 0;
  if (files.size() != 1) return fail(Errc::invalid, "usage: .restore FILE [--replace]");
  TRY(restore_file(shell.session(), expand_home(files[0]), replace));
  shell.session().output.write_status("Database restored successfully.\n");
  return {};
}

Status boot(Shell& shell, const Arguments& arguments) {
  TRY(shell.runner().check_outside());
  TRY(boot_file(shell.session(), arguments[0]));
  shell.session().output.write_status("Node booted successfully.\n");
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

Status dump_into(Session& session, const std::vector<std::string>& tables,
                 const std::function<Status(std::string_view)>& write) {
  std::string target = "/db/backup?fmt=sql";
  for (const std::string& each : tables)
    target += (&each == &tables.front() ? "&tables=" : "%2C") + url_escaped(each);
  const client::Receiver receiver = [&](const Answer&, std::string_view piece) {
    return write(piece);
  };
  return download(session, target, receiver);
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
  TRY(dump_into(session, {}, write));
  if (std::fflush(file.get()) != 0) return failure();
  std::rewind(file.get());
  std::string piece(1u << 16, '\0');
  std::string lines;  // Whole lines are escaped, because a piece may end inside a character.
  while (const std::size_t size = std::fread(piece.data(), 1, piece.size(), file.get())) {
    const std::string_view text(piece.data(), size);
    if (!session.output.is_terminal()) {
      session.output.write(text);
      continue;
    }
    const std::size_t whole = text.rfind('\n') + 1;
    if (whole > 0)
      session.output.write(harmless(std::exchange(lines, {}).append(text.substr(0, whole))));
    lines += text.substr(whole);
  }
  session.output.write(harmless(lines));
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
    TRY(dump_into(session, names_of(std::span(arguments).subspan(1)), write));
  }
  TRY(file.complete());
  session.output.write_status("SQL text file written successfully\n");
  return {};
}

Status redirect(Shell& shell, const Arguments& arguments) {
  if (!arguments.empty() && arguments[0].starts_with('|'))
    return fail(Errc::invalid,
                ".output cannot run a command; write to a file, or pipe the shell's output");
  return shell.session().output.redirect(
      arguments.empty() || arguments[0] == "stdout" ? std::string() : arguments[0]);
}

Status read(Shell& shell, const Arguments& arguments) {
  Status done = shell.read_file(arguments[0]);
  if (!done) shell.runner().miss_statements();
  return done;
}

Status set_import_option(CsvOptions& csv, const std::string& name, const std::string& value) {
  if (name == "--skip") {
    const char* const end = value.data() + value.size();
    const auto [stop, error] = std::from_chars(value.data(), end, csv.skip_lines);
    if (error == std::errc() && stop == end) return {};
    return fail(Errc::invalid, "--skip needs a number of lines, not '" + value + "'");
  }
  const bool is_tab = value == "\\t" || same_word(value, "tab");
  if (!is_tab && (value.size() != 1 || value == "\""))
    return fail(Errc::invalid, "--separator needs one character, such as ';', or the word tab");
  csv.separator = is_tab ? '\t' : value.front();
  return {};
}

Status import(Shell& shell, const Arguments& arguments) {
  TRY(shell.runner().check_outside());
  ImportOptions options;
  options.foreign_keys = shell.session().foreign_keys();
  const Mode mode = shell.session().settings.look.mode;
  if (mode == Mode::tabs || mode == Mode::csv)
    options.csv.preferred = mode == Mode::csv ? ',' : '\t';
  Arguments names;
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    const std::string& each = arguments[at];
    if (each == "--skip" || each == "--separator") {
      TRY(set_import_option(options.csv, each, ++at < arguments.size() ? arguments[at] : ""));
    } else if (each == "--no-quotes") {
      options.csv.quotes = false;
    } else if (each == "--no-header") {
      options.has_header = false;
    } else if (each == "--batches") {
      options.commits_batches = true;
    } else if (each == "--csv") {  // The sqlite3 shell needs this option.
      options.csv.preferred = ',';
    } else {
      names.push_back(each);
    }
  }
  if (names.size() != 2)
    return fail(Errc::invalid,
                "usage: .import FILE TABLE [--separator C] [--skip N] [--no-header] "
                "[--no-quotes] [--batches]");
  options.path = expand_home(names[0]);
  options.table = names[1];
  TRY(shell.runner().check_no_object_for(options.table));
  return import_csv(shell.session(), options);
}

constexpr Command kFileCommands[] = {
    {".backup", "[--plain] FILE",
     "Write the database to a SQLite file\n"
     "--plain        leave out the internal tables, for use without Lockstep",
     1, 2, backup},
    {".boot", "FILE", "Replace the database of a single-node cluster with a SQLite file", 1, 1,
     boot},
    {".dump", "[FILE [TABLE,...]]", "Write the database, or the tables, as SQL text", 0, 99,
     dump_database},
    {".import", "FILE TABLE [OPTION...]",
     "Insert all rows of a CSV file, or none; its header names the columns\n"
     "--separator C  use C, or tab (default: detect , ; | or tab)\n"
     "--skip N       ignore N lines above the header\n"
     "--no-header    fill the columns of an existing table by position\n"
     "--csv          prefer the comma if several separators fit\n"
     "--no-quotes    treat quotes as ordinary characters\n"
     "--batches      commit in batches, which stay after an error",
     2, 10, import},
    {".output", "[FILE]", "Send results to FILE, or back to standard output", 0, 1, redirect},
    {".read", "FILE", "Run the statements and commands in a file", 1, 1, read},
    {".restore", "FILE [--replace]",
     "Replace the database with a SQLite file, or add a SQL dump to it\n"
     "--replace      make a SQL dump replace the database too",
     1, 2, restore},
};

}  // namespace

std::span<const Command> file_commands() {
  return kFileCommands;
}

}  // namespace lockstep::shell
