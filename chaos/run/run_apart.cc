// run_apart(): a run in a process of its own.
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "chaos/cluster/isolate.h"
#include "chaos/run/run.h"

namespace lockstep::chaos {
namespace {

namespace fs = std::filesystem;

int play(const SwarmOptions& options, std::uint64_t seed, const std::string& folder) {
  const auto run = [&] {
    if (!options.bug.empty()) ::setenv("LOCKSTEP_BUG", options.bug.c_str(), 1);
    run_once(options, seed, folder);
    return 0;
  };
  if (options.backend != Backend::namespaces) return run();
  const auto ended = run_isolated(run);
  if (!ended) std::fprintf(stderr, "%s\n", ended.error().text.c_str());
  return 0;
}

}  // namespace

// Each run leaves nothing in this process, and ends with it.
Result<pid_t> start_apart(const SwarmOptions& options, std::uint64_t seed,
                          const std::string& folder) {
  std::error_code error;
  fs::remove_all(folder, error);
  fs::create_directories(folder, error);
  if (error)
    return fail(Errc::io, "cannot create " + folder + ": " + error.message() +
                              "; choose another directory with --out");
  std::fflush(nullptr);
  const pid_t pid = ::fork();
  if (pid < 0) return fail(Errc::io, std::string("fork: ") + std::strerror(errno));
  if (pid > 0) return pid;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  const int code = play(options, seed, folder);
  std::fflush(nullptr);
  ::_exit(code);
}

Summary run_apart(const SwarmOptions& options, std::uint64_t seed, const std::string& folder) {
  const auto pid = start_apart(options, seed, folder);
  if (!pid) return {.verdict = {Cause::infrastructure, pid.error().text}};
  int status = 0;
  while (::waitpid(*pid, &status, 0) < 0 && errno == EINTR) {
  }
  return load_summary(folder + "/summary");
}

}  // namespace lockstep::chaos
