#include "sim/apptest/serve/child_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kOutputTailBytes = 8U << 10U;
// The command's requests must be served even if it prints without a pause.
constexpr int kReadsAtOnce = 16;
constexpr int kExecFailed = 127;

// Leads the command's process group, and kills it when the other end of `lifeline` is closed. That
// also happens if the simulator is killed by a signal that it cannot catch.
[[noreturn]] void guard_group(int lifeline) {
  if (::setpgid(0, 0) != 0) ::_exit(kExecFailed);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) std::signal(signal, SIG_IGN);
  ::dup2(lifeline, STDIN_FILENO);
  ::closefrom(STDIN_FILENO + 1);
  char byte = 0;
  while (::read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR) {
  }
  ::kill(0, SIGKILL);
  ::_exit(0);
}

// Writes errno to `failure` if the command cannot be executed.
[[noreturn]] void exec_command(std::vector<std::string>& command,
                               std::vector<std::string>& variables, pid_t group, int output,
                               int failure) {
  ::setpgid(0, group);
  ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  // A sweep's pipes would otherwise stay open in whatever the command leaves running.
  ::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
  for (std::string& variable : variables) ::putenv(variable.data());
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (std::string& word : command) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  ::execvp(arguments[0], arguments.data());
  const int error = errno;
  [[maybe_unused]] const ssize_t written = ::write(failure, &error, sizeof error);
  ::_exit(kExecFailed);
}

// Returns false, with errno set, on failure.
bool open_pipe(Descriptor& reader, Descriptor& writer) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return false;
  reader = Descriptor(ends[0]);
  writer = Descriptor(ends[1]);
  return true;
}

}  // namespace

ChildProcess::~ChildProcess() {
  // Neither process is reaped before this, so its ID cannot have been reused.
  if (guard_ > 0) ::kill(-guard_, SIGKILL);
  for (const pid_t pid : {pid_, guard_}) {
    if (pid < 0) continue;
    ::kill(pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
  }
}

Status ChildProcess::start(std::vector<std::string> command, std::vector<std::string> variables,
                           bool echoes) {
  const auto cannot_run = [&command](int error) {
    return fail(Errc::io, fmt::format("cannot run {}: {}", check::printable(command.front()),
                                      std::strerror(error)));
  };
  echoes_ = echoes;
  Descriptor watched;
  if (!open_pipe(watched, lifeline_)) return cannot_run(errno);
  guard_ = ::fork();
  if (guard_ < 0) return cannot_run(errno);
  if (guard_ == 0) guard_group(watched.get());
  ::setpgid(guard_, guard_);
  Descriptor output;
  Descriptor failure;
  Descriptor failure_writer;
  if (!open_pipe(pipe_, output) || !open_pipe(failure, failure_writer)) return cannot_run(errno);
  pid_ = ::fork();
  if (pid_ < 0) return cannot_run(errno);
  if (pid_ == 0) exec_command(command, variables, guard_, output.get(), failure_writer.get());
  failure_writer = Descriptor();
  if (int error = 0; ::read(failure.get(), &error, sizeof error) > 0) return cannot_run(error);
  ::fcntl(pipe_.get(), F_SETFL, O_NONBLOCK);
  exit_ = Descriptor(static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0)));
  return {};
}

std::vector<int> ChildProcess::descriptors() const {
  return {pipe_.get(), exit_.get()};
}

void ChildProcess::read_output() {
  std::array<char, kOutputTailBytes> buffer;
  for (int i = 0; i < kReadsAtOnce && pipe_.get() >= 0; ++i) {
    const ssize_t count = ::read(pipe_.get(), buffer.data(), buffer.size());
    if (count == 0) pipe_ = Descriptor();
    if (count <= 0) return;
    output_.append(buffer.data(), static_cast<std::size_t>(count));
    if (output_.size() > kOutputTailBytes) output_.erase(0, output_.size() - kOutputTailBytes);
    if (!echoes_) continue;
    std::fwrite(buffer.data(), 1, static_cast<std::size_t>(count), stdout);
    std::fflush(stdout);
  }
}

std::optional<std::string> ChildProcess::poll() {
  siginfo_t ended{};
  ::waitid(P_PID, static_cast<id_t>(pid_), &ended, WEXITED | WNOHANG | WNOWAIT);
  read_output();
  if (ended.si_pid == 0) return std::nullopt;
  if (ended.si_code != CLD_EXITED)
    return fmt::format("was killed by signal {} ({})", ended.si_status,
                       ::strsignal(ended.si_status));
  return ended.si_status == 0 ? "" : fmt::format("exited with status {}", ended.si_status);
}

}  // namespace lockstep::sim
