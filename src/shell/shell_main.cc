// lockstep: the shell. See usage() in options.cc and docs/guide/shell.md. lockstepd carries out
// `lockstep import` and `lockstep restore`; `lockstep certs` makes certificates.
#include <unistd.h>

#include <clocale>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/no_memory.h"
#include "shell/certs.h"
#include "shell/commands/shell.h"
#include "shell/options.h"
#include "shell/run.h"
#include "shell/terminal.h"
#include "shell/util/text.h"

namespace {

using namespace lockstep;
using namespace lockstep::shell;

// Statements from a pipe or a file.
void run_input(Shell& shell) {
  const bool rqlite = shell.session().settings.rqlite;
  if (rqlite && !welcome(shell.session())) return shell.quit(1);
  auto input = InputFile::adopt(STDIN_FILENO, "standard input");
  const Status read =
      input ? shell.read_stream(*input, "standard input") : std::unexpected(input.error());
  if (!read) shell.session().report_failure(read.error());
  shell.runner().finish();
  if (rqlite) shell.session().output.write("bye~\n");
}

void run_texts(Shell& shell, const std::vector<std::string>& texts) {
  for (const std::string& text : texts) {
    Shell::Source source;
    for (std::size_t begin = 0; begin <= text.size() && !shell.is_over();) {
      const std::size_t end = std::min(text.find('\n', begin), text.size());
      shell.line(source, std::string_view(text).substr(begin, end - begin));
      begin = end + 1;
    }
    shell.end(source);
  }
  shell.runner().finish();
}

int run_shell(Session& session, const std::vector<std::string>& texts) {
  Shell shell(session);
  if (!texts.empty()) {
    run_texts(shell, texts);
  } else if (session.settings.interactive) {
    run_terminal(shell);
  } else {
    run_input(shell);
  }
  return shell.exit_code();
}

// The Shell is gone by now, so its memory is free and its open transaction will never commit.
void report_no_memory(Session& session) {
  if (const Status written = session.output.release(); !written)
    session.report_failure(written.error());
  const std::string effect =
      session.has_sent_write
          ? "The current statement, transaction or command may have taken effect, so check the data"
          : "Nothing was changed by the current statement or transaction";
  session.report_error("the shell is out of memory, and skips the rest of the input. " + effect +
                       ". Earlier commits are kept. Allow more memory (ulimit -v), split the "
                       "transaction, or load a dump with .restore");
}

int run(const std::string& program, const std::vector<std::string>& arguments) {
  const char* host = std::getenv("RQLITE_HOST");
  auto options = parse_options(program, arguments, host == nullptr ? "" : host);
  if (!options) {
    std::fprintf(stderr, "%s: %s\n", program.c_str(), harmless_line(options.error().text).c_str());
    return 2;
  }
  if (options->help || options->version) {
    std::fputs((options->help ? usage(program) : version_line(program)).c_str(), stdout);
    return 0;
  }
  Settings& settings = options->settings;
  settings.interactive = options->execute.empty() && ::isatty(STDIN_FILENO) == 1;
  options->nodes.moved = [](const HostPort& now, const std::string& why) {
    std::fprintf(stderr, "%s; switching to %s\n", harmless_line(trimmed(why)).c_str(),
                 to_string(now).c_str());
  };
  const char* no_colour = std::getenv("NO_COLOR");
  Session session(std::move(options->nodes), settings, no_colour == nullptr || *no_colour == '\0');
  int exit_code = 1;
  if (!if_there_is_memory([&] { exit_code = run_shell(session, options->execute); }))
    report_no_memory(session);
  const Status written = session.output.flush();
  if (written) return exit_code;
  std::fprintf(stderr, "%s: %s\n", program.c_str(), harmless_line(written.error().text).c_str());
  return 1;
}

// Passes a subcommand to lockstepd, which is beside this program or in the PATH. Returns only if it
// is in neither place.
int run_in_lockstepd(const std::string& program, char** arguments) {
  std::string beside(4096, '\0');
  const ssize_t length = ::readlink("/proc/self/exe", beside.data(), beside.size());
  beside.resize(length > 0 ? static_cast<std::size_t>(length) : 0);
  beside = beside.substr(0, beside.rfind('/') + 1) + "lockstepd";
  ::execv(beside.c_str(), arguments);
  ::execvp("lockstepd", arguments);
  std::fprintf(stderr, "%s: %s needs lockstepd; install it in the same directory or in the PATH\n",
               program.c_str(), arguments[1]);
  return 1;
}

}  // namespace

int main(int argc, char** argv) try {
  // Nodes speak UTF-8, whatever the user's locale is.
  (void)std::setlocale(LC_CTYPE, "C.UTF-8");
  const std::string path = argc > 0 ? argv[0] : "lockstep";
  const std::string program = path.substr(path.rfind('/') + 1);
  const std::string_view verb = argc > 1 ? argv[1] : "";
  if (verb == "run") return run_command(program, argv + 2);
  // A write beyond `ulimit -f` then fails with EFBIG, which is reported.
  (void)std::signal(SIGXFSZ, SIG_IGN);
  if (verb == "import" || verb == "restore") return run_in_lockstepd(program, argv);
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (!arguments.empty() && arguments[0] == "certs")
    return run_certs(program, std::span(arguments).subspan(1));
  return run(program, arguments);
} catch (const std::bad_alloc&) {
  std::fputs("lockstep: out of memory; allow more (ulimit -v)\n", stderr);
  return 1;
}
