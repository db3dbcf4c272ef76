#include "shell/commands/shell.h"

#include <algorithm>
#include <utility>

#include "shell/commands/commands.h"
#include "shell/commands/terminator.h"
#include "shell/session/restore.h"
#include "shell/util/side_files.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr int kDepthMax = 16;

std::string place_of(const std::string& source, std::uint64_t line) {
  if (source.empty()) return {};
  return " (line " + std::to_string(line) + " of " + source + ")";
}

// The dot-command that the line stands for, or "". These words need no dot and no semicolon.
std::string command_in(std::string_view line) {
  if (line.starts_with('.')) return std::string(line);
  if (line.ends_with(';')) line.remove_suffix(1);
  for (const char* word : {"exit", "quit", "help"})
    if (same_word(line, word)) return std::string(".") + word;
  return {};
}

}  // namespace

void Shell::line(Source& source, std::string_view text) {
  if (takes_terminator(source, text) || is_over()) return;
  if (!source.splitter.is_inside()) {
    // Files that were concatenated have a byte order mark in the middle.
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    if (text.starts_with('#') || is_terminator(text)) text = {};
    if (const std::string found = command_in(trimmed(text)); !found.empty()) {
      command(source, found);
      source.splitter.add("\n");
      (void)source.splitter.next();
      return;
    }
    if (runner_.in_transaction() && trimmed(text) == "ROLLBACK; -- due to errors") {
      session_.place = place_of(source.name, source.splitter.line());
      session_.report_error(kDumpRollsBack);
      session_.place.clear();
      runner_.abandon();
      text = {};
    }
  }
  add_sql(source, text);
  // A line is a statement for rqlite's shell; one that cannot end here may go on all the same.
  if (session_.settings.rqlite && !source.splitter.is_nested() && !is_over()) end(source);
}

// Deals with "go" and "/". Returns true if it has taken the line.
bool Shell::takes_terminator(Source& source, std::string_view text) {
  if (!source.undecided.empty()) {
    const std::optional<bool> ends = terminator_ends_statement(source.undecided, text);
    if (!ends) {
      source.undecided.append(1, '\n').append(text);
      return true;
    }
    decide(source, *ends);
  }
  if (!source.splitter.is_inside() || !is_terminator(text) || !source.splitter.can_end())
    return false;
  const std::optional<SplitStatement> begun = SqlSplitter(source.splitter).rest();
  if (!begun || expects_operand(begun->sql)) return false;
  source.undecided = text;
  if (has_no_expressions(begun->sql)) decide(source, true);
  return true;
}

void Shell::decide(Source& source, bool ends_statement) {
  std::string lines = std::exchange(source.undecided, {});
  if (ends_statement) lines.replace(0, lines.find('\n'), ";");
  add_sql(source, lines);
}

void Shell::add_sql(Source& source, std::string_view text) {
  source.splitter.add(text);
  source.splitter.add("\n");
  while (!is_over() && !session_.is_interrupted()) {
    const auto statement = source.splitter.next();
    if (!statement) break;
    run(source, *statement);
  }
}

void Shell::end(Source& source) {
  if (!source.undecided.empty()) decide(source, true);
  if (is_over() || session_.is_interrupted()) return;
  if (const auto statement = source.splitter.rest()) run(source, *statement);
}

void Shell::run(Source& source, const SplitStatement& statement) {
  session_.place = place_of(source.name, statement.line);
  const bool had_failed = session_.failed();
  const bool may_have_committed = runner_.run(statement);
  if (!had_failed && is_over() && source.has_committed && depth_ > 0)
    session_.note("The earlier changes of " + source.name +
                  " that were committed are kept. Remove them before you try again. A file loads "
                  "whole or not at all between one BEGIN and COMMIT, or in place of the database "
                  "with .restore --replace FILE.");
  if (may_have_committed) source.has_committed = true;
  session_.place.clear();
  session_.has_sent_write = false;
}

void Shell::command(Source& source, std::string_view text) {
  session_.place = place_of(source.name, source.splitter.line());
  const Status done = run_command(*this, text);
  if (!done) session_.report_failure(done.error());
  session_.place.clear();
  session_.has_sent_write = false;
}

Status Shell::read_file(const std::string& path) {
  if (depth_ == kDepthMax)
    return fail(Errc::invalid, "cannot read " + path + ": .read is nested " +
                                   std::to_string(kDepthMax) +
                                   " levels deep; check whether the file reads itself");
  if (session_.output.is_unfinished(path))
    return fail(Errc::invalid, "cannot read " + path +
                                   ": the open transaction writes its results to it only at "
                                   "COMMIT. Write the file before BEGIN");
  TRY_ASSIGN(InputFile file, InputFile::open(path));
  ++depth_;
  Status done = read_stream(file, path);
  --depth_;
  if (depth_ == 0 && session_.settings.interactive) runner_.release_output();
  return done;
}

Status Shell::read_stream(InputFile& file, const std::string& name) {
  Source source{.name = name, .splitter = {}};
  const auto goes_on = [&] { return !is_over() && !session_.is_interrupted(); };
  std::string pending;  // The start of a line whose end has not been read.
  const auto take_lines = [&](std::string_view text, char ending) {
    for (std::size_t at = 0; goes_on() && (at = text.find(ending)) != std::string_view::npos;) {
      line(source, std::exchange(pending, {}).append(text.substr(0, at)));
      text.remove_prefix(at + 1);
    }
    pending += text;
  };
  for (bool first = true; goes_on(); first = false) {
    // After a read error the last statement may be cut off, so it must not run.
    TRY_ASSIGN(const std::string_view chunk, file.next());
    if (chunk.empty()) break;
    if (first && chunk.starts_with(kSqliteHeader))
      return fail(Errc::invalid, name + " is a SQLite database, not SQL text; use .restore");
    take_lines(chunk, '\n');
  }
  // In a file whose lines end with CR alone, a comment would otherwise hide all that follows it.
  if (source.splitter.line() == 1 && (pending.ends_with('\r') || pending.contains(";\r")))
    take_lines(std::exchange(pending, {}), '\r');
  if (!pending.empty() && goes_on()) line(source, pending);
  end(source);
  return {};
}

bool Shell::is_over() const {
  return quit_ || session_.has_lost_objects || (session_.settings.bail && session_.failed());
}

void Shell::quit(std::optional<int> code) {
  quit_ = true;
  code_ = code;
}

int Shell::exit_code() const {
  if (code_) return *code_;
  // A person has seen what went wrong, and rqlite's shell never says it this way.
  const bool tells =
      session_.settings.bail || !(session_.settings.interactive || session_.settings.rqlite);
  return tells && session_.failed() ? 1 : 0;
}

}  // namespace lockstep::shell
