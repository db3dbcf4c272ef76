#include "chaos/agent/server_process.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <thread>

namespace lockstep::chaos {
namespace {

constexpr Duration kPoll = milliseconds(1);

std::string how(int status) {
  if (WIFSIGNALED(status)) return "ended by signal " + std::to_string(WTERMSIG(status));
  return "exit code " + std::to_string(WEXITSTATUS(status));
}

// Polls until `done` says so; false once the time is up.
template <class Done>
bool wait_until(Duration patience, Done done) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (!done()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    std::this_thread::sleep_for(kPoll);
  }
  return true;
}

// In the child. Only what is legal between fork() and exec().
[[noreturn]] void become(const ServerCommand& command, char* const* arguments) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::signal(SIGTERM, SIG_DFL);
  ::signal(SIGINT, SIG_DFL);
  if (command.keeps >= 0) ::fcntl(command.keeps, F_SETFD, 0);
  if (!command.log.empty()) {
    const int log = ::open(command.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    ::dup2(log, 1);
    ::dup2(log, 2);
  }
  if (command.uid &&
      (::setgroups(0, nullptr) != 0 || ::setgid(*command.uid) != 0 || ::setuid(*command.uid) != 0))
    ::_exit(126);
  ::execv(arguments[0], arguments);
  ::_exit(127);
}

}  // namespace

ServerProcess::~ServerProcess() {
  if (running()) (void)end(SIGKILL, seconds(10));
}

Result<std::string> ServerProcess::swap_program() {
  if (command_.other_program.empty())
    return fail(Errc::not_found, "the agent was started without --other-lockstepd");
  swapped_ = !swapped_;
  return swapped_ ? command_.other_program : command_.arguments.front();
}

Result<std::string> ServerProcess::start() {
  if (running()) return fail(Errc::exists, "the node is already running");
  std::vector<char*> arguments;
  for (const std::string& each : command_.arguments)
    arguments.push_back(const_cast<char*>(each.c_str()));
  if (swapped_) arguments.front() = command_.other_program.data();
  arguments.push_back(nullptr);
  const pid_t pid = ::fork();
  if (pid < 0) return fail(Errc::io, std::string("fork: ") + std::strerror(errno));
  if (pid == 0) become(command_, arguments.data());
  pid_ = pid;
  return "pid " + std::to_string(pid);
}

Result<std::string> ServerProcess::end(int signal, Duration patience) {
  reap();
  if (!running()) return fail(Errc::not_found, "the node is not running");
  ::kill(pid_, signal);
  TRY_ASSIGN(std::string ended, expect_end(patience));
  // It was on its way out already, which our signal must not cover up.
  if (signal == SIGKILL && ended != how(SIGKILL)) fell_ = ended;
  return ended;
}

Result<std::string> ServerProcess::expect_end(Duration patience) {
  if (!running()) return take_fall();
  int status = 0;
  if (!wait_until(patience, [&] { return ::waitpid(pid_, &status, WNOHANG) == pid_; }))
    return fail(Errc::timeout, "the node did not exit in time");
  pid_ = 0;
  return how(status);
}

void ServerProcess::reap() {
  int status = 0;
  if (!running() || ::waitpid(pid_, &status, WNOHANG) != pid_) return;
  pid_ = 0;
  fell_ = how(status);
}

char ServerProcess::state() const {
  std::ifstream file("/proc/" + std::to_string(pid_) + "/stat");
  std::string line;
  std::getline(file, line);
  const std::size_t name_end = line.rfind(')');
  return name_end + 2 < line.size() ? line[name_end + 2] : '?';
}

Result<std::string> ServerProcess::await_state(bool stopped) {
  if (!wait_until(seconds(5), [&] { return (state() == 'T') == stopped; }))
    return fail(Errc::timeout, std::string("after 5 s the process is still in state ") + state());
  return stopped ? "process stopped" : "process running";
}

Result<std::string> ServerProcess::stop() {
  if (!running()) return fail(Errc::not_found, "the node is not running");
  ::kill(pid_, SIGSTOP);
  return await_state(true);
}

Result<std::string> ServerProcess::go_on() {
  if (!running()) return fail(Errc::not_found, "the node is not running");
  ::kill(pid_, SIGCONT);
  return await_state(false);
}

}  // namespace lockstep::chaos
