#include "chaos/util/tool.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

extern char** environ;  // NOLINT: POSIX declares it nowhere

namespace lockstep::chaos {
namespace {

// A file in memory, so that neither side can fill a pipe and wait for the other.
class MemoryFile {
 public:
  MemoryFile() : descriptor_(::memfd_create("tool", MFD_CLOEXEC)) {}
  ~MemoryFile() { ::close(descriptor_); }
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  [[nodiscard]] int descriptor() const { return descriptor_; }
  bool fill(std::string_view text) {
    const auto size = static_cast<ssize_t>(text.size());
    return ::write(descriptor_, text.data(), text.size()) == size &&
           ::lseek(descriptor_, 0, SEEK_SET) == 0;
  }
  std::string text() {
    std::string all;
    std::array<char, 4096> piece{};
    ::lseek(descriptor_, 0, SEEK_SET);
    for (ssize_t got = 0; (got = ::read(descriptor_, piece.data(), piece.size())) > 0;)
      all.append(piece.data(), static_cast<std::size_t>(got));
    return all;
  }

 private:
  int descriptor_;
};

}  // namespace

Result<std::string> run_tool(const std::vector<std::string>& command, std::string_view input) {
  MemoryFile in;
  MemoryFile out;
  if (!in.fill(input)) return fail(Errc::io, "cannot buffer the input of " + command.front());
  std::vector<char*> arguments;
  for (const std::string& each : command) arguments.push_back(const_cast<char*>(each.c_str()));
  arguments.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, in.descriptor(), 0);
  posix_spawn_file_actions_adddup2(&files, out.descriptor(), 1);
  posix_spawn_file_actions_adddup2(&files, out.descriptor(), 2);
  pid_t pid = 0;
  int problem = ::posix_spawnp(&pid, arguments[0], &files, nullptr, arguments.data(), environ);
  // Only root has that folder in the PATH.
  if (problem == ENOENT || problem == EACCES)
    problem = ::posix_spawn(&pid, ("/usr/sbin/" + command.front()).c_str(), &files, nullptr,
                            arguments.data(), environ);
  posix_spawn_file_actions_destroy(&files);
  if (problem != 0)
    return fail(problem == ENOENT ? Errc::not_found : Errc::io,
                "cannot run " + command.front() + ": " + std::strerror(problem));
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  std::string text = out.text();
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return text;
  while (text.ends_with('\n')) text.pop_back();
  return fail(Errc::io, command.front() + ": " + (text.empty() ? "failed" : text));
}

std::vector<std::string> words_of(std::string_view line) {
  std::vector<std::string> words;
  while (true) {
    const std::size_t begin = line.find_first_not_of(" \r\n");
    if (begin == std::string_view::npos) return words;
    line.remove_prefix(begin);
    const std::size_t end = std::min(line.find_first_of(" \r\n"), line.size());
    words.emplace_back(line.substr(0, end));
    line.remove_prefix(end);
  }
}

}  // namespace lockstep::chaos
