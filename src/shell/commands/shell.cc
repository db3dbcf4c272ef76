#include "shell/commands/shell.h"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <utility>

#include "shell/commands/commands.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr int kDepthMax = 16;

std::string place_of(const std::string& source, std::uint64_t line) {
  if (source.empty()) return {};
  return " (line " + std::to_string(line) + " of " + source + ")";
}

bool is_farewell(std::string_view line) {
  return same_word(line, "exit") || same_word(line, "quit");
}

}  // namespace

void Shell::line(Source& source, std::string_view text) {
  if (!source.splitter.is_inside()) {
    const std::string_view word = trimmed(text);
    if (word.starts_with('.')) command(source, word);
    if (is_farewell(word)) quit(std::nullopt);
    if (word.starts_with('.') || is_farewell(word)) {
      source.splitter.add("\n");
      (void)source.splitter.next();
      return;
    }
  }
  source.splitter.add(text);
  source.splitter.add("\n");
  while (!is_over() && !session_.is_interrupted()) {
    const auto statement = source.splitter.next();
    if (!statement) break;
    run(source, *statement);
  }
  // A line is a statement for rqlite's shell; one that cannot end here may go on all the same.
  if (session_.settings.rqlite && !source.splitter.is_nested() && !is_over()) end(source);
}

void Shell::end(Source& source) {
  if (is_over() || session_.is_interrupted()) return;
  if (const auto statement = source.splitter.rest()) run(source, *statement);
}

void Shell::run(Source& source, const Statement& statement) {
  session_.place = place_of(source.name, statement.line);
  runner_.run(statement);
  session_.place.clear();
}

void Shell::command(Source& source, std::string_view text) {
  session_.place = place_of(source.name, source.splitter.line());
  const Status done = run_command(*this, text);
  if (!done) session_.report_failure(done.error());
  session_.place.clear();
}

Status Shell::read_file(const std::string& path) {
  if (depth_ == kDepthMax) return fail(Errc::invalid, "files read each other in a circle: " + path);
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"),
                                                             std::fclose);
  if (!file) return fail(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
  ++depth_;
  const Status done = read_stream(file.get(), path);
  --depth_;
  return done;
}

Status Shell::read_stream(std::FILE* file, const std::string& name) {
  Source source{.name = name, .splitter = {}};
  char* text = nullptr;
  std::size_t room = 0;
  bool first = true;
  errno = 0;
  while (!is_over() && !session_.is_interrupted()) {
    const ssize_t size = ::getline(&text, &room, file);
    if (size <= 0) break;
    std::string_view each(text, static_cast<std::size_t>(size));
    if (each.ends_with('\n')) each.remove_suffix(1);
    if (std::exchange(first, false) && each.starts_with(kByteOrderMark))
      each.remove_prefix(kByteOrderMark.size());
    line(source, each);
  }
  const int error = std::ferror(file) != 0 ? errno : 0;
  std::free(text);
  end(source);
  if (error != 0) return fail(Errc::io, "cannot read " + name + ": " + std::strerror(error));
  return {};
}

bool Shell::is_over() const {
  return quit_ || (session_.settings.bail && session_.failed());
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
