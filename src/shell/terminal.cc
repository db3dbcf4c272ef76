#include "shell/terminal.h"

#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>

#include "shell/commands/shell.h"
#include "shell/editor.h"
#include "shell/history.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kHistoryMax = 1000;
constexpr auto kNamesAge = std::chrono::seconds(10);
constexpr auto kNamesSilence = milliseconds(500);

std::size_t history_size() {
  const char* text = std::getenv("RQLITE_HISTFILESIZE");
  std::size_t size = kHistoryMax;
  if (text != nullptr) std::from_chars(text, text + std::strlen(text), size);
  return size;
}

// Ctrl-C as something to wait for, beside an answer or a key.
class Interrupts {
 public:
  Interrupts() {
    sigset_t only{};
    sigemptyset(&only);
    sigaddset(&only, SIGINT);
    ::sigprocmask(SIG_BLOCK, &only, nullptr);
    descriptor_ = ::signalfd(-1, &only, SFD_CLOEXEC | SFD_NONBLOCK);
  }
  ~Interrupts() { ::close(descriptor_); }
  Interrupts(const Interrupts&) = delete;
  Interrupts& operator=(const Interrupts&) = delete;

  [[nodiscard]] int descriptor() const { return descriptor_; }
  // Forgets those that came, and says whether there was one.
  bool take() {
    signalfd_siginfo one{};
    bool any = false;
    while (::read(descriptor_, &one, sizeof one) == sizeof one) any = true;
    return any;
  }

 private:
  int descriptor_;
};

// The names of tables and columns, asked for when they are wanted and old.
class Schema {
 public:
  explicit Schema(Session& session) : session_(session) {}
  const Names& names() {
    const auto now = std::chrono::steady_clock::now();
    if (asked_ && now - *asked_ < kNamesAge) return names_;
    asked_ = now;
    const Settings usual = session_.settings;
    session_.settings.timeout = kNamesSilence;
    session_.settings.has_timeout = true;
    const auto rows = session_.rows_of(
        "SELECT m.name, c.name FROM sqlite_master AS m, pragma_table_info(m.name) AS c "
        "WHERE m.type IN ('table','view') LIMIT 20000");
    session_.settings = usual;
    if (!rows) return names_;  // Completion is a help, not a duty.
    names_.clear();
    for (const Json& row : *rows) names_[row.items[0].text].push_back(row.items[1].text);
    return names_;
  }
  void forget() { asked_.reset(); }

 private:
  Session& session_;
  Names names_;
  std::optional<std::chrono::steady_clock::time_point> asked_;
};

// What the folder has that begins with the last part of the path; folders with their slash.
std::vector<std::string> files_like(const std::string& typed) {
  std::vector<std::string> files;
  const std::size_t slash = typed.rfind('/');
  const std::string folder = slash == std::string::npos ? "" : typed.substr(0, slash + 1);
  const std::string begin = typed.substr(folder.size());
  std::error_code error;
  std::filesystem::directory_iterator each(folder.empty() ? "." : expand_home(folder), error);
  for (; !error && each != std::filesystem::directory_iterator(); each.increment(error)) {
    const std::string name = each->path().filename().string();
    if (!name.starts_with(begin) || (begin.empty() && name.starts_with('.'))) continue;
    std::error_code unknown;
    files.push_back(folder + name + (each->is_directory(unknown) ? "/" : ""));
  }
  std::ranges::sort(files);
  return files;
}

std::string prompt(Shell& shell, bool inside) {
  std::string text = to_string(shell.session().nodes.present());
  if (shell.runner().in_transaction()) text += '*';
  // The same width, so that lines stand below each other.
  return inside ? std::string(text.size() > 3 ? text.size() - 3 : 0, ' ') + "...> " : text + "> ";
}

}  // namespace

bool welcome(Session& session) {
  const auto answer =
      session.nodes.ask({.target = "/status"}, session.patience(), client::Repeat::safely);
  const std::string url =
      (session.nodes.options().https ? "https://" : "http://") + to_string(session.nodes.present());
  if (!answer) {
    const std::string whom = session.settings.rqlite ? "rqlited at " + url : url;
    session.report_failure({Errc::refused, "Unable to connect to " + whom + " - is it running? (" +
                                               answer.error().text + ')'});
    return false;
  }
  const std::string* version = answer->header("x-rqlite-version");
  session.output.write(
      "Welcome to the " + std::string(session.settings.rqlite ? "rqlite" : "lockstep") +
      " CLI.\nEnter \".help\" for usage hints.\nConnected to " + url + " running version " +
      (version ? harmless_line(*version) : "unknown") + '\n');
  return true;
}

void run_terminal(Shell& shell) {
  Session& session = shell.session();
  Interrupts interrupts;
  session.stop = interrupts.descriptor();
  session.output.watch(session.stop);
  if (!welcome(session)) return shell.quit(1);
  Schema schema(session);
  const auto complete_word = [&](std::string_view typed) {
    Completion found = complete(typed, schema.names());
    if (found.is_file) found.candidates = files_like(std::string(typed.substr(found.begin)));
    return found;
  };
  Editor editor(interrupts.descriptor(), complete_word, [&] { shell.runner().keep_alive(); });
  session.confirm = [&](const std::string& question) {
    (void)::tcflush(STDIN_FILENO, TCIFLUSH);  // The rest of a pasted text is no answer.
    std::string answer;
    return editor.read(question, answer) == Editor::Input::line &&
           (same_word(trimmed(answer), "y") || same_word(trimmed(answer), "yes"));
  };
  History history(history_path(), history_size());
  for (const std::string& entry : history.entries()) editor.remember(entry);

  Shell::Source source;
  std::string entry;  // the lines since a statement began
  while (!shell.is_over()) {
    if (const Status written = session.output.flush(); !written)
      session.report_failure(written.error());
    std::string line;
    const auto input = editor.read(prompt(shell, source.splitter.is_inside()), line);
    if (input == Editor::Input::over) break;
    if (input == Editor::Input::interrupted) {
      interrupts.take();
      std::fputs("^C\n", stdout);
      source = {};
      entry.clear();
      continue;
    }
    entry += entry.empty() ? line : '\n' + line;
    shell.line(source, line);
    if (std::exchange(session.has_lost_objects, false)) {
      source = {};
      (void)::tcflush(STDIN_FILENO, TCIFLUSH);  // This drops the rest of a pasted text.
    }
    if (interrupts.take()) {
      source = {};
      session.output.resume();
    }
    if (source.splitter.is_inside()) continue;
    schema.forget();
    if (!trimmed(entry).empty() && history.add(entry)) editor.remember(entry);
    entry.clear();
  }
  session.confirm = nullptr;
  shell.runner().finish();
  session.output.write("bye~\n");
}

}  // namespace lockstep::shell
