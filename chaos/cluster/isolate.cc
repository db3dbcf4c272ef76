#include "chaos/cluster/isolate.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <fstream>

#include "chaos/util/system_failure.h"
#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

pid_t isolated = 0;  // for the signal handler: it ends everything

// Without a privilege, one gets a user namespace in which one has it.
Status become_root_inside() {
  const auto uid = ::geteuid();
  const auto gid = ::getegid();
  if (::unshare(CLONE_NEWUSER) != 0) return system_failure("cannot create a user namespace");
  std::ofstream("/proc/self/setgroups") << "deny";
  std::ofstream("/proc/self/uid_map") << "0 " << uid << " 1";
  std::ofstream("/proc/self/gid_map") << "0 " << gid << " 1";
  if (::geteuid() != 0)
    return fail(Errc::io, "cannot map the current user to root in a user namespace");
  return {};
}

Status settle_in() {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  // Mounts from here on are seen by nobody outside, and /proc shows the new processes.
  if (::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0)
    return system_failure("cannot make the mounts private");
  if (::mount("proc", "/proc", "proc", 0, nullptr) != 0)
    return system_failure("cannot mount /proc");
  TRY(run_tool({"ip", "link", "set", "lo", "up"}));
  return {};
}

}  // namespace

Result<int> run_isolated(const std::function<int()>& work) {
  if (::geteuid() != 0) TRY(become_root_inside());
  if (::unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWPID) != 0)
    return system_failure(
        "cannot create Linux namespaces (run as root, or use --backend=processes)");
  std::fflush(nullptr);
  isolated = ::fork();
  if (isolated < 0) return system_failure("fork");
  if (isolated == 0) {
    const Status settled = settle_in();
    if (!settled)
      std::fprintf(stderr, "cannot set up the namespaces: %s\n", settled.error().text.c_str());
    const int code = settled ? work() : 75;
    std::fflush(nullptr);
    ::_exit(code);
  }
  for (const int signal : {SIGINT, SIGTERM, SIGHUP})
    (void)std::signal(signal, [](int) { ::kill(isolated, SIGKILL); });
  int status = 0;
  while (::waitpid(isolated, &status, 0) < 0 && errno == EINTR) {
  }
  if (WIFEXITED(status)) return WEXITSTATUS(status);
  return fail(Errc::io, "the run was killed by signal " + std::to_string(WTERMSIG(status)));
}

Status own_network(const std::string& host_name) {
  if (::unshare(CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWUTS) != 0)
    return system_failure(
        "cannot create Linux namespaces (run as root, or use --backend=processes)");
  if (::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0)
    return system_failure("cannot make the mounts private");
  if (::sethostname(host_name.c_str(), host_name.size()) != 0)
    return system_failure("cannot set the host name");
  TRY(run_tool({"ip", "link", "set", "lo", "up"}));
  return {};
}

}  // namespace lockstep::chaos
