// lockstepd: one node. Prepares the process, reads the flags, runs the server. `lockstepd run` is
// the same in a container, `lockstepd probe` asks a node whether it is well, `lockstepd import`
// makes a data folder of another program's, and `lockstepd restore` reads an archive.
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "base/bugs.h"
#include "base/version.h"
#include "client/huge_pages.h"
#include "host/archive/restore_command.h"
#include "host/cli/health_probe.h"
#include "host/cli/import_command.h"

#include "api/text/user_text.h"
#include "host/config/container.h"
#include "host/config/data_directory_check.h"
#include "host/config/flags.h"
#include "host/os/loopback_check.h"
#include "host/runtime/crash_report.h"
#include "host/runtime/hangups.h"
#include "host/runtime/out_of_memory.h"
#include "host/server/server.h"
#include "host/undo/undo_command.h"
#include "host/undo/undo_options.h"
#include "sql/fingerprint.h"
#include "sql/limits/large_buffers.h"
#include "sql/sandbox/bounded.h"
#include "sql/util/nesting.h"
#include "wire/cluster_version.h"

namespace {

// Freed memory up to this much is kept: giving it back and faulting it in again with every batch of
// requests would cost more than the requests.
constexpr int kKeptMemoryBytes = 8 << 20;
// An allocation of so much gets pages of its own, which go back when it is freed.
constexpr int kMappedAloneBytes = 4 << 20;

constexpr rlim_t kDescriptorsAhead = 65'536;

int fatal(const char* text) {
  std::fprintf(stderr, "fatal: %s\n", lockstep::api::escape_controls(text).c_str());
  return 1;
}

// Before any thread exists: the environment and signal actions are the process's.
void prepare_process() {
  // SQLite's 'localtime' must mean the same on every node.
  (void)::setenv("TZ", "UTC", 1);
  ::tzset();
  // A connection that breaks is an error of its write, not the end of the process.
  (void)std::signal(SIGPIPE, SIG_IGN);
  // A write beyond `ulimit -f` then fails with EFBIG instead of killing the process.
  (void)std::signal(SIGXFSZ, SIG_IGN);
  (void)::mallopt(M_TRIM_THRESHOLD, kKeptMemoryBytes);
  // Said, because to set any of these stops the C library from raising it by itself: each piece of
  // an image, 256 KiB, would be pages mapped, faulted in and unmapped again, several times over.
  (void)::mallopt(M_MMAP_THRESHOLD, kMappedAloneBytes);
  (void)::mallopt(M_TOP_PAD, 256 << 10);
  lockstep::sql::set_large_buffer_listener(&lockstep::client::prefer_huge_pages);
  // Each arena reserves 64 MiB of addresses: more than a gigabyte together, which would be missed.
  if (rlimit addresses{};
      ::getrlimit(RLIMIT_AS, &addresses) == 0 && addresses.rlim_cur != RLIM_INFINITY)
    (void)::mallopt(M_ARENA_MAX, 2);
  pthread_attr_t threads;
  (void)::pthread_attr_init(&threads);
  // Statements may nest equally deeply on every node, whatever `ulimit -s` says.
  (void)::pthread_attr_setstacksize(&threads, lockstep::sql::kStackBytes);
  (void)::pthread_setattr_default_np(&threads);
  (void)::pthread_attr_destroy(&threads);
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < files.rlim_max) {
    files.rlim_cur = files.rlim_max;
    (void)::setrlimit(RLIMIT_NOFILE, &files);
  }
  // Once there are threads, each doubling of the kernel's table of descriptors keeps accept()
  // waiting for some 10 ms.
  const auto highest = static_cast<int>(std::min(files.rlim_cur, kDescriptorsAhead)) - 1;
  if (const int copy = ::fcntl(STDERR_FILENO, F_DUPFD, highest); copy >= 0) ::close(copy);
}

// The first line as rqlite's.
void print_version() {
  const lockstep::sql::SqliteBuild build = lockstep::sql::sqlite_build();
  const bool is_rqlited = std::string_view(program_invocation_short_name) == "rqlited";
  std::printf("%s %s linux sqlite%s (commit %s, compiler %s)\n",
              is_rqlited ? "rqlited" : "lockstepd", lockstep::kVersion, build.version.c_str(),
              lockstep::kCommit, __VERSION__);
  std::printf("sqlite3 package %s, source %s\n", build.package.c_str(), build.source_id.c_str());
  std::printf("supports cluster %s\n", describe(lockstep::wire::kReleaseVersions).c_str());
  std::printf("fingerprint %s\n", build.fingerprint.c_str());
}

std::optional<std::string> find_variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? std::optional<std::string>(value) : std::nullopt;
}

std::string from_environment(const char* name) {
  return find_variable(name).value_or("");
}

// As process 1 of a container, the node would ignore SIGTERM and SIGINT in a plain sleep.
bool is_stopped_during(lockstep::Duration delay) {
  sigset_t stops;
  (void)::sigemptyset(&stops);
  (void)::sigaddset(&stops, SIGTERM);
  (void)::sigaddset(&stops, SIGINT);
  const timespec timeout{.tv_sec = delay.count() / 1'000'000'000,
                         .tv_nsec = delay.count() % 1'000'000'000};
  (void)::pthread_sigmask(SIG_BLOCK, &stops, nullptr);
  const bool stopped = ::sigtimedwait(&stops, nullptr, &timeout) > 0;
  (void)::pthread_sigmask(SIG_UNBLOCK, &stops, nullptr);
  return stopped;
}

// `container` is empty except for `lockstepd run`.
int run(std::vector<std::string_view> arguments, const lockstep::host::Container& container) {
  using namespace lockstep::host;
  arguments.insert(arguments.begin(), container.flags.begin(), container.flags.end());
  Launch launch = container.launch;
  auto line = parse_command_line(arguments, container.fallback);
  if (!line) return fatal(launch.name_variable(line.error().text).c_str());
  switch (line->want) {
    case Want::help:
      std::fputs(help_text().c_str(), stdout);
      return 0;
    case Want::version:
      print_version();
      return 0;
    case Want::run:
      break;
  }
  if (is_stopped_during(container.start_delay)) return 0;
  const bool is_fallback = line->config.data_folder == container.fallback.data_folder;
  if (const auto meant = check_data_directory(line->config.data_folder,
                                              is_fallback ? container.data_doubt : line->data_doubt,
                                              container.usual_data_places);
      !meant)
    return fatal(launch.name_variable(meant.error().text).c_str());
  if (is_fallback && !container.data_warning.empty())
    launch.warnings.push_back(container.data_warning);
  for (auto warning : {loopback_warning("http", line->config.http_addr),
                       loopback_warning("raft", line->config.raft_addr)})
    if (warning) launch.warnings.push_back(std::move(*warning));
  launch.notify_socket = from_environment("NOTIFY_SOCKET");
  exit_when_out_of_memory();
  report_crashes();
  return Server(std::move(line->config), std::move(launch)).run();
}

int run_in_container(std::vector<std::string_view> arguments) {
  using namespace lockstep::host;
  const ContainerHost host{short_host_name(), full_host_name(), default_data_directory("")};
  const auto container = read_container(find_variable, host, arguments);
  if (!container) return fatal(container.error().text.c_str());
  // rqlite's image has `run` as its command, ours as its entry point: who says it again means the
  // same.
  if (!arguments.empty() && arguments.front() == "run") arguments.erase(arguments.begin());
  return run(std::move(arguments), *container);
}

#ifdef LOCKSTEP_SIMULATION
// A node that must be found out: chaos/ has one built, and nobody installs it.
int switch_a_bug_on() {
  const std::string name = from_environment("LOCKSTEP_BUG");
  if (name.empty()) return 0;
  const auto bug = lockstep::bug_from_name(name);
  if (!bug) return fatal(("LOCKSTEP_BUG: unknown injected bug " + name).c_str());
  lockstep::switch_bug_on(*bug);
  return 0;
}
#else
int switch_a_bug_on() {
  return 0;
}
#endif

int choose(std::vector<std::string_view> arguments) {
  if (const int wrong = switch_a_bug_on(); wrong != 0) return wrong;
  const auto is_tool = [](std::string_view word) { return word == "import" || word == "restore"; };
  // In a container, the entry point has said `run` already.
  if (arguments.size() > 1 && arguments[0] == "run" && is_tool(arguments[1]))
    arguments.erase(arguments.begin());
  const std::string_view verb = arguments.empty() ? "" : arguments.front();
  if (verb != "run" && verb != "probe" && !is_tool(verb)) return run(arguments, {});
  arguments.erase(arguments.begin());
  if (verb != "run") lockstep::host::release_hangups();
  if (verb == "import") return lockstep::host::run_import(arguments);
  if (verb == "restore" && lockstep::host::names_cluster(arguments))
    return lockstep::host::run_undo(arguments);
  if (verb == "restore") return lockstep::host::run_restore(arguments);
  if (verb == "run") return run_in_container(std::move(arguments));
  const std::string address = from_environment("HTTP_ADDR");
  return lockstep::host::run_health_probe(arguments, address.empty() ? "localhost:4001" : address);
}

}  // namespace

// Exceptions of libraries end here; our own code throws none.
int main(int argc, char** argv) {
  lockstep::host::hold_hangups();
  prepare_process();
  try {
    return choose({argv + 1, argv + argc});
  } catch (const std::bad_alloc&) {
    return fatal("out of memory; the command has not finished. Add memory, or raise ulimit -v");
  } catch (const std::exception& error) {
    return fatal(error.what());
  }
}
