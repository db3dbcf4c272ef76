// A judge is a command: LOCKSTEP_PORCUPINE or LOCKSTEP_KNOSSOS if set, else the program or project
// at its usual place, seen from this program. It gets options and the names of files.
#include "sim/check/foreign.h"

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "sim/check/history/printable.h"
#include "sim/check/history_parse.h"

namespace lockstep::check {

namespace {

constexpr int kNone = 3;
constexpr int kUnknown = 2;

struct Program {
  const char* variable;
  const char* missing;
  // What it prints with the statuses 0, 1 and 2. Without it they say nothing: a shell, a JVM or a
  // build tool that cannot start it ends with 1, too.
  std::array<const char*, 3> verdicts;
};
constexpr Program kPorcupine{
    .variable = "LOCKSTEP_PORCUPINE",
    .missing =
        "lockstep-porcupine was not found next to this program. Build it with ci/porcupine in "
        "Lockstep's source (needs Go), or set LOCKSTEP_PORCUPINE to a command that runs it.",
    .verdicts = {": valid", ": invalid", ": unknown"}};
constexpr Program kKnossos{
    .variable = "LOCKSTEP_KNOSSOS",
    .missing =
        "Knossos was not found. Install Java and Leiningen (https://leiningen.org), which fetches "
        "it on first use or with 'lein deps' in jepsen/knossos, or set LOCKSTEP_KNOSSOS to a "
        "command that runs it.",
    .verdicts = {":valid? true", ":valid? false", ":valid? :unknown"}};

const Program& program_of(Foreign judge) {
  return judge == Foreign::porcupine ? kPorcupine : kKnossos;
}

std::filesystem::path own_folder() {
  std::error_code problem;
  return std::filesystem::read_symlink("/proc/self/exe", problem).parent_path();
}

bool is_in_path(const std::string& program) {
  const char* path = std::getenv("PATH");
  std::string folders = path == nullptr ? "" : path;
  for (std::size_t at = 0; at <= folders.size();) {
    const std::size_t end = std::min(folders.find(':', at), folders.size());
    if (::access((folders.substr(at, end - at) + "/" + program).c_str(), X_OK) == 0) return true;
    at = end + 1;
  }
  return false;
}

// The shell command that runs the checker, if there is one. It may use files in `scratch`.
std::optional<std::string> command_of(Foreign judge, const std::filesystem::path& scratch) {
  if (const char* given = std::getenv(program_of(judge).variable);
      given != nullptr && *given != '\0') {
    return given;
  }
  const std::filesystem::path folder = own_folder();
  if (judge == Foreign::porcupine) {
    const std::string beside = folder / "lockstep-porcupine";
    if (::access(beside.c_str(), X_OK) != 0) return std::nullopt;
    return "'" + beside + "'";
  }
  if (!is_in_path("lein")) return std::nullopt;
  std::error_code problem;
  // Leiningen writes into the project, so an installed one is copied.
  const auto installed = folder.parent_path() / "libexec" / "lockstep" / "knossos";
  if (std::filesystem::exists(installed / "project.clj", problem)) {
    return fmt::format("cp -R '{0}' '{1}' && cd '{1}' && lein run --", installed.string(),
                       (scratch / "knossos").string());
  }
  // build/PRESET/bin/lockstep-check; jepsen/knossos.
  const auto project = folder.parent_path().parent_path().parent_path() / "jepsen" / "knossos";
  if (!std::filesystem::exists(project / "project.clj", problem)) return std::nullopt;
  return fmt::format("cd '{}' && lein run --", project.string());
}

// A folder that is gone when this is.
class Scratch {
 public:
  Scratch() {
    std::string name = std::filesystem::temp_directory_path() / "lockstep-judge.XXXXXX";
    CHECK(::mkdtemp(name.data()) != nullptr);
    folder_ = name;
  }
  ~Scratch() {
    std::error_code problem;
    std::filesystem::remove_all(folder_, problem);
  }
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;

  const std::filesystem::path& folder() const { return folder_; }

  std::string put(const std::string& name, const std::string& text) {
    std::ofstream file(folder_ / name, std::ios::binary);
    file << text;
    file.close();
    CHECK(file.good());
    return folder_ / name;
  }

 private:
  std::filesystem::path folder_;
};

using Clock = std::chrono::steady_clock;

// False: the time was up before the end.
bool read_all(int fd, Clock::time_point end, std::string& text) {
  for (;;) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(end - Clock::now());
    if (left.count() <= 0) return false;
    pollfd news{.fd = fd, .events = POLLIN, .revents = 0};
    if (::poll(&news, 1, static_cast<int>(left.count())) <= 0) continue;
    char buffer[4096];
    const ssize_t n = ::read(fd, buffer, sizeof buffer);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return true;
    text.append(buffer, static_cast<std::size_t>(n));
  }
}

// Leaves it to be reaped.
bool wait_for_end(pid_t pid, Clock::time_point end) {
  while (Clock::now() < end) {
    siginfo_t info{};
    ::waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOHANG | WNOWAIT);
    if (info.si_pid == pid) return true;
    ::poll(nullptr, 0, 5);
  }
  return false;
}

// Runs the command with the arguments, in a process group of its own that ends with it.
Opinion run(const std::string& command, const Program& program,
            const std::vector<std::string>& arguments, unsigned seconds) {
  int out[2];
  CHECK(::pipe(out) == 0);
  const pid_t pid = ::fork();
  CHECK(pid >= 0);
  if (pid == 0) {
    ::setpgid(0, 0);
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // Its group hears no Ctrl-C.
    ::dup2(out[1], STDOUT_FILENO);
    ::close(out[0]);
    ::close(out[1]);
    const std::string line = command + " \"$@\"";
    std::vector<const char*> argv{"sh", "-c", line.c_str(), "sh"};
    for (const std::string& argument : arguments) argv.push_back(argument.c_str());
    argv.push_back(nullptr);
    ::execv("/bin/sh", const_cast<char* const*>(argv.data()));
    ::_exit(kNone);
  }
  ::close(out[1]);
  const auto end = Clock::now() + std::chrono::seconds(seconds);
  Opinion opinion;
  const bool in_time = read_all(out[0], end, opinion.words) && wait_for_end(pid, end);
  ::close(out[0]);
  // It is not reaped yet, so that the group is still its own: whoever it left behind ends, too.
  ::kill(-pid, SIGKILL);
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  if (!in_time) {
    return {.exit = kUnknown,
            .words = fmt::format("the external checker gave no verdict within {} s\n", seconds)};
  }
  opinion.words = printable_lines(opinion.words);
  const int exit = WIFEXITED(status) ? WEXITSTATUS(status) : kNone;
  if (exit < kNone && opinion.words.contains(program.verdicts[static_cast<std::size_t>(exit)])) {
    opinion.exit = exit;
  } else {
    opinion.words +=
        WIFEXITED(status)
            ? fmt::format("the external checker exited with status {} and no verdict\n", exit)
            : fmt::format("the external checker was killed by signal {}\n", WTERMSIG(status));
  }
  return opinion;
}

Opinion ask(Foreign judge, std::vector<std::string> arguments,
            const std::vector<std::string>& texts, const char* ending, unsigned seconds) {
  if (texts.empty()) return {.exit = kUnknown, .words = "there is no history to check\n"};
  Scratch scratch;
  const auto command = command_of(judge, scratch.folder());
  if (!command) return {.exit = kNone, .words = std::string(program_of(judge).missing) + "\n"};
  for (std::size_t i = 0; i < texts.size(); ++i) {
    arguments.push_back(scratch.put(fmt::format("{}.{}", i + 1, ending), texts[i]));
  }
  // The limit for one file. A quarter of the time is left for starting the checker.
  const double each = 0.75 * seconds / static_cast<double>(texts.size());
  return run(fmt::format("export LOCKSTEP_TIME_LIMIT={:.3f}; {}", each, *command),
             program_of(judge), arguments, seconds);
}

const char* name_of(Model model) {
  switch (model) {
    case Model::reg:
      return "register";
    case Model::cas_register:
      return "cas-register";
    case Model::mutex:
      return "mutex";
    case Model::kv:
      return "kv";
    case Model::multi_register:
      return "multi-register";
  }
  return "";
}

}  // namespace

Opinion ask(Foreign judge, Model model, const Value& initial, const std::vector<History>& histories,
            unsigned seconds) {
  std::vector<std::string> texts;
  for (const History& history : histories) {
    texts.push_back(to_jsonl(exact_part(history, model != Model::multi_register)));
  }
  // Strings begin empty, other things as nothing.
  const char* nothing = model == Model::kv ? "" : "nil";
  std::vector<std::string> arguments{"--init", initial.value_or(nothing)};
  if (judge == Foreign::knossos) arguments.insert(arguments.begin(), {"--model", name_of(model)});
  return ask(judge, std::move(arguments), texts, "jsonl", seconds);
}

Opinion ask(Foreign judge, const std::vector<ListHistory>& histories, unsigned seconds) {
  const bool knossos = judge == Foreign::knossos;
  std::vector<std::string> texts;
  for (const ListHistory& history : histories) {
    texts.push_back(knossos ? to_edn(history) : to_jsonl(history));
  }
  std::vector<std::string> arguments;
  if (knossos) arguments = {"--model", "list-append"};
  return ask(judge, std::move(arguments), texts, knossos ? "edn" : "jsonl", seconds);
}
}  // namespace lockstep::check
