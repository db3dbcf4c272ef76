#include "sim/cli/sweep.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/cli/fatal_signal.h"
#include "sim/cli/seed_worker.h"
#include "sim/cli/stop_signals.h"
#include "sim/oracles/invariants.h"
#include "sim/report/failure_report.h"

// Writes the profile, in a build that takes one (ci/tune).
extern "C" [[gnu::weak]] void __gcov_dump();

namespace lockstep::sim {
namespace {

using RealClock = std::chrono::steady_clock;

constexpr std::size_t kErrorTailMax = 4096;  // bytes kept of what a child wrote to standard error
constexpr std::uint32_t kReportMax = 1u << 30;  // The recording of a long run is large.
// A process keeps the memory that its largest run needed, in ever smaller pieces: after so many
// seeds a new one takes its place.
constexpr unsigned kSeedsOfWorker = 100;
// A seed may be blocked for this multiple of its limit of CPU time. The time for which it only
// waits for a processor has no limit.
constexpr int kWaitFactor = 20;
// Tracing slows the replay of a failure down.
constexpr unsigned kReplayLimitFactor = 10;
// How long a worker that exceeded its limit gets to send its report.
constexpr auto kLastReportWait = std::chrono::seconds(15);
// A longer interval between two looks at the workers means that the sweep was suspended or busy.
constexpr auto kLookIntervalMax = std::chrono::seconds(10);

// Processor time of a process, as long as it is there.
std::chrono::nanoseconds used_by(pid_t pid) {
  clockid_t clock{};
  timespec used{};
  if (::clock_getcpuclockid(pid, &clock) != 0 || ::clock_gettime(clock, &used) != 0) return {};
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

// Whether the process is running, or waits only for a processor.
bool is_runnable(pid_t pid) {
  std::string stat;
  std::getline(std::ifstream(fmt::format("/proc/{}/stat", pid)), stat);
  // The state follows the program's name, which is in parentheses and may contain more of them.
  const std::size_t name_end = stat.rfind(')');
  return name_end != std::string::npos && stat.substr(name_end).starts_with(") R");
}

// The file and line of the CHECK that `error_text` names, or nothing.
std::string place_of_failed_check(std::string_view error_text) {
  const std::size_t start = error_text.rfind("CHECK failed: ");
  if (start == std::string_view::npos) return {};
  const std::string_view line = error_text.substr(start, error_text.find('\n', start) - start);
  return std::string(line.substr(line.rfind(' ') + 1));
}

void write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::write(fd, bytes.data(), bytes.size());
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) _exit(3);  // The parent is gone.
    bytes.remove_prefix(static_cast<std::size_t>(n));
  }
}

void send_report(int fd, SeedReport report) {
  static std::chrono::nanoseconds reported{};  // Only worker processes change it.
  const auto used = used_by(::getpid());
  report.cpu_time = used - std::exchange(reported, used);
  const std::string bytes = encode(report);
  const auto size = static_cast<std::uint32_t>(bytes.size());
  std::string framed(sizeof size, '\0');
  std::memcpy(framed.data(), &size, sizeof size);
  write_all(fd, framed + bytes);
}

// Returns nothing if the parent has no more seeds for this worker, or is gone.
std::optional<std::uint64_t> receive_seed(int fd) {
  std::uint64_t seed = 0;
  ssize_t n = 0;
  while ((n = ::recv(fd, &seed, sizeof seed, MSG_WAITALL)) < 0 && errno == EINTR) {
  }
  return n == sizeof seed ? std::optional(seed) : std::nullopt;
}

// Whether the signal that ended a process is one that schedulers and operators send.
bool was_killed(int status) {
  const int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  return signal == SIGKILL || signal == SIGTERM || signal == SIGINT || signal == SIGHUP;
}

// One worker. The parent answers each of its reports with the next seed.
struct Child {
  pid_t pid = -1;
  int reports = -1;  // A socket, which also carries the seeds.
  int errors = -1;
  std::optional<std::uint64_t> seed;         // The seed that it is running.
  std::optional<std::uint64_t> killed_seed;  // The last seed whose worker was killed.
  std::chrono::nanoseconds used{};           // Its CPU time when that seed began.
  RealClock::duration blocked{};             // Since then, or since it exceeded its limit.
  std::string received;
  std::string error_tail;
  unsigned seeds_done = 0;
  bool hung = false;
  std::optional<SeedReport> interrupted;  // What it sent when a signal ended it.
};

// The allocator keeps what is freed (sim/CMakeLists.txt) and serves the runs from it: with huge
// pages they take a twentieth less time. With another allocator, or without such pages, nothing
// changes.
void ask_for_huge_pages() {
  constexpr std::size_t kHugePage = 2u << 20;
  constexpr std::size_t kHeapBytes = 64 * kHugePage;
  void* const heap = std::aligned_alloc(kHugePage, kHeapBytes);
  if (heap != nullptr) (void)::madvise(heap, kHeapBytes, MADV_HUGEPAGE);
  std::free(heap);
}

[[noreturn]] void run_child(const SimOptions& options, std::uint64_t first, int reports,
                            int errors) {
  StopSignals::restore();
  ask_for_huge_pages();
  SeedWorker worker(options, [reports](const SeedReport& report) {
    send_report(reports, report);
    _exit(0);
  });
  ::dup2(errors, STDERR_FILENO);
  before_fatal_signal([&worker, reports] {
    if (const auto report = worker.interrupted()) send_report(reports, *report);
    worker.save_histories();
  });
  for (std::optional seed = first; seed; seed = receive_seed(reports))
    send_report(reports, worker.run(*seed));
  std::fflush(nullptr);
  if (__gcov_dump != nullptr) __gcov_dump();
  _exit(0);
}

class Sweep {
 public:
  Sweep(const SimOptions& options, SeedSet seeds,
        const std::function<bool(const SeedReport&)>& each)
      : options_(options), each_(each), waiting_(std::move(seeds)) {
    const long processors = ::sysconf(_SC_NPROCESSORS_ONLN);
    const auto wanted =
        options.jobs > 0 ? options.jobs : static_cast<unsigned>(std::max(processors, 1L));
    children_.resize(std::min<std::uint64_t>(wanted, waiting_.count()));
    for (Child& child : children_) child.seed = next_seed();
    began_ = looked_ = RealClock::now();
  }

  ~Sweep() {
    for (Child& child : children_) {
      if (child.pid > 0) ::kill(child.pid, SIGKILL);
      reap(child);
    }
  }

  void run() {
    for (Child& child : children_) start(child);
    while (any_running()) {
      wait_for_news();
      count_blocked_time();
      for (Child& child : children_) {
        if (StopSignals::have_arrived()) return;
        if (child.pid > 0) look_after(child);
        if (stopped_) return;
      }
    }
  }

 private:
  [[nodiscard]] std::uint64_t limit_s() const {
    return std::uint64_t{options_.limit_s} * (1 + options_.hours / 24 + options_.days / 7) *
           (options_.explains ? kReplayLimitFactor : 1);
  }

  [[nodiscard]] bool any_running() const {
    return std::any_of(children_.begin(), children_.end(),
                       [](const Child& child) { return child.pid > 0; });
  }

  std::optional<std::uint64_t> next_seed() {
    const bool is_late =
        began_ && options_.duration && RealClock::now() - *began_ >= *options_.duration;
    if (waiting_.empty() || is_late) return std::nullopt;
    const std::uint64_t seed = waiting_.lowest();
    waiting_.remove({.first = seed, .last = seed});
    return seed;
  }

  // If the worker has died meanwhile, ended() finds that out.
  void send_next_seed(Child& child) {
    child.seed = child.seeds_done < kSeedsOfWorker ? next_seed() : std::nullopt;
    if (child.seed)
      (void)::send(child.reports, &*child.seed, sizeof *child.seed, MSG_NOSIGNAL);
    else
      ::shutdown(child.reports, SHUT_WR);
  }

  // Neither a busy machine nor a scheduler that suspends the whole sweep may make a seed time out.
  void count_blocked_time() {
    const auto now = RealClock::now();
    const auto interval = now - std::exchange(looked_, now);
    if (interval >= kLookIntervalMax) return;
    for (Child& child : children_)
      if (child.pid > 0 && (child.hung || !is_runnable(child.pid))) child.blocked += interval;
  }

  void start(Child& child) {
    if (StopSignals::have_arrived()) return;
    if (!child.seed) child.seed = next_seed();
    if (!child.seed) return;
    int reports[2];
    int errors[2];
    CHECK(::socketpair(AF_UNIX, SOCK_STREAM, 0, reports) == 0 && ::pipe(errors) == 0);
    std::fflush(nullptr);
    const pid_t pid = ::fork();
    CHECK(pid >= 0);
    if (pid == 0) {
      ::close(reports[0]);
      ::close(errors[0]);
      run_child(options_, *child.seed, reports[1], errors[1]);
    }
    ::close(reports[1]);
    ::close(errors[1]);
    ::fcntl(errors[0], F_SETFL, O_NONBLOCK);
    child.pid = pid;
    child.reports = reports[0];
    child.errors = errors[0];
    child.blocked = {};
    child.used = {};
    child.received.clear();
    child.error_tail.clear();
    child.seeds_done = 0;
    child.hung = false;
    child.interrupted.reset();
  }

  void wait_for_news() {
    std::vector<pollfd> fds;
    for (const Child& child : children_) {
      if (child.pid < 0) continue;
      fds.push_back({.fd = child.reports, .events = POLLIN, .revents = 0});
      fds.push_back({.fd = child.errors, .events = POLLIN, .revents = 0});
    }
    ::poll(fds.data(), fds.size(), 200);
  }

  void look_after(Child& child) {
    read_errors(child);
    pollfd fd{.fd = child.reports, .events = POLLIN, .revents = 0};
    if (::poll(&fd, 1, 0) > 0) {
      char buffer[1 << 16];
      const ssize_t n = ::read(child.reports, buffer, sizeof buffer);
      if (n > 0) {
        child.received.append(buffer, static_cast<std::size_t>(n));
        take_reports(child);
        return;
      }
      if (n == 0 || errno == ECONNRESET) return ended(child);
    }
    const auto limit = std::chrono::seconds(limit_s());
    const bool worked = used_by(child.pid) - child.used >= limit;
    if (child.hung && child.blocked > kLastReportWait) ::kill(child.pid, SIGKILL);
    if (child.hung || (!worked && child.blocked < kWaitFactor * limit)) return;
    child.hung = true;
    child.blocked = {};
    // SIGXCPU lets it report how far it got. The core file that comes with it is of no use.
    const rlimit no_core{};
    ::prlimit(child.pid, RLIMIT_CORE, &no_core, nullptr);
    ::kill(child.pid, SIGXCPU);
  }

  void read_errors(Child& child) {
    char buffer[4096];
    ssize_t n = 0;
    while ((n = ::read(child.errors, buffer, sizeof buffer)) > 0) {
      child.error_tail.append(buffer, static_cast<std::size_t>(n));
      if (child.error_tail.size() > kErrorTailMax) {
        child.error_tail.erase(0, child.error_tail.size() - kErrorTailMax);
      }
    }
  }

  void take_reports(Child& child) {
    std::uint32_t size = 0;
    while (!stopped_ && child.received.size() >= sizeof size) {
      std::memcpy(&size, child.received.data(), sizeof size);
      CHECK(size <= kReportMax);
      if (child.received.size() < sizeof size + size) return;
      const auto report = decode_report(std::string_view(child.received).substr(sizeof size, size));
      CHECK(report.has_value());
      child.received.erase(0, sizeof size + size);
      if (report->interrupted) {
        child.interrupted = *report;
        continue;
      }
      ++child.seeds_done;
      child.blocked = {};
      child.used = used_by(child.pid);
      send_next_seed(child);
      if (!each_(*report)) stopped_ = true;
    }
  }

  // All done, or died at the seed it was at: then the next process goes on behind it.
  void ended(Child& child) {
    read_errors(child);
    const int status = reap(child);
    if (!child.seed) return start(child);
    // A scheduler that ends a job may kill a worker before its parent, so the seed fails only if it
    // is killed twice.
    if (!child.hung && was_killed(status) &&
        (StopSignals::have_arrived() || std::exchange(child.killed_seed, child.seed) != child.seed))
      return start(child);
    SeedReport report = child.interrupted.value_or(SeedReport{});
    report.seed = *child.seed;
    report.is_replay = options_.plan.has_value();
    report.violation = Violation{.rule = std::string(child.hung ? kTimedOut : kCrashed),
                                 .text = cause(child, status),
                                 .when = TimePoint(report.virtual_time),
                                 .place = place_of_failed_check(child.error_tail)};
    child.seed.reset();
    if (!each_(report)) {
      stopped_ = true;
      return;
    }
    start(child);
  }

  std::string cause(const Child& child, int status) const {
    if (child.hung)
      return fmt::format(
          "the seed did not finish within {} s of CPU time, or was blocked for {} s; --limit "
          "raises both",
          limit_s(), limit_s() * kWaitFactor);
    std::string text = WIFSIGNALED(status) ? fmt::format("signal {} ({})", WTERMSIG(status),
                                                         ::strsignal(WTERMSIG(status)))
                                           : fmt::format("exit status {}", WEXITSTATUS(status));
    if (!child.error_tail.empty()) text += "\n" + child.error_tail;
    return text;
  }

  static int reap(Child& child) {
    if (child.pid <= 0) return 0;
    int status = 0;
    while (::waitpid(child.pid, &status, 0) < 0 && errno == EINTR) {
    }
    ::close(child.reports);
    ::close(child.errors);
    child.pid = -1;
    return status;
  }

  const SimOptions& options_;
  const std::function<bool(const SeedReport&)>& each_;
  SeedSet waiting_;
  std::optional<RealClock::time_point> began_;  // Set once each worker has its first seed.
  RealClock::time_point looked_;
  bool stopped_ = false;
  std::vector<Child> children_;
};

}  // namespace

void run_sweep(const SimOptions& options, const std::function<bool(const SeedReport&)>& each) {
  run_sweep(options, SeedSet({.first = options.first_seed, .last = options.last_seed}), each);
}

void run_sweep(const SimOptions& options, SeedSet seeds,
               const std::function<bool(const SeedReport&)>& each) {
  Sweep(options, std::move(seeds), each).run();
}

void sweep_in_order(const SimOptions& options, const std::function<bool(const SeedReport&)>& each) {
  std::map<std::uint64_t, SeedReport> early;
  std::uint64_t next = options.first_seed;
  run_sweep(options, [&](const SeedReport& report) {
    early[report.seed] = report;
    while (early.contains(next))
      if (!each(early.extract(next++).mapped())) return false;
    return true;
  });
}

std::string explain_failure(const SimOptions& given, const SeedReport& failure) {
  const std::string& rule = failure.violation->rule;
  // A timeout would take as long again, and a process that left no report may never fail again.
  const bool can_replay =
      rule != kTimedOut && rule != kNotDeterministic && (rule != kCrashed || failure.interrupted);
  std::string diagnosis;
  if (can_replay) {
    SimOptions options = given;
    options.first_seed = options.last_seed = failure.seed;
    options.histories.clear();
    options.debug = {};
    options.debug.report_file = given.debug.report_file;
    options.explains = failure;
    run_sweep(options, [&](const SeedReport& replay) {
      if (replay.hash == failure.hash || failure.interrupted) diagnosis = replay.diagnosis;
      return true;
    });
  }
  if (!diagnosis.empty()) return diagnosis;
  return failure_report(failure, nullptr, replay_command(given, failure.seed));
}

bool has_terminal() {
  return ::isatty(STDOUT_FILENO) == 1;
}

}  // namespace lockstep::sim
