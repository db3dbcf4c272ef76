#include "sim/apptest/serve/command_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "sim/apptest/serve/child_process.h"
#include "sim/apptest/serve/http_front.h"

namespace lockstep::sim {
namespace {

// Without a pidfd, the command's exit is noticed after this long.
constexpr auto kExitDelayMax = std::chrono::milliseconds(50);
// Queued writes, and writes whose leader died, commit within this time.
constexpr Duration kFinalPause = milliseconds(200);

class CommandRun {
 public:
  CommandRun(const AppOptions& options, const Ports& ports, Session& session, OrderChoice order)
      : options_(options),
        variables_(ports.environment(session.options().seed)),
        session_(session),
        scheduler_(session, {.order = std::move(order),
                             .delay_limit = options.delay_limit,
                             .sleep_limit = options.sleep_limit,
                             .pause_limit = options.pause_limit}),
        front_(ports, session, scheduler_) {}
  CommandRun(const CommandRun&) = delete;
  CommandRun& operator=(const CommandRun&) = delete;

  ~CommandRun() {
    std::error_code ignored;
    if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
  }

  Result<AppRun> run() {
    if (!options_.check.empty() || options_.session.faults.may_kill_application())
      TRY(make_directory());
    TRY_ASSIGN(std::optional<Violation> violation,
               run_to_end(options_.command, "command", kCommandFailed));
    ScheduleSummary schedule = scheduler_.summary();
    const std::uint64_t requests = session_.requests();
    if (!violation && !session_.violation() && !options_.check.empty()) {
      front_.close_connections();
      scheduler_.restart();
      scheduler_.stop_ordering();
      session_.allow_faults(false);
      TRY_ASSIGN(violation, run_to_end({"/bin/sh", "-c", options_.check}, "check", kCheckFailed));
    }
    AppRun run = summarize_session(session_, violation);
    run.schedule = std::move(schedule);
    run.output = std::move(output_);
    if (run.violation) return run;
    if (requests == 0)
      return fail(Errc::invalid,
                  "the command succeeded without sending a request to the simulated cluster; make "
                  "it connect to the URL in LOCKSTEP_URL");
    TRY(session_.commits().all_were_checked());
    return run;
  }

 private:
  Status make_directory() {
    const char* const parent = std::getenv("TMPDIR");
    std::string path = fmt::format("{}/lockstep-sim-XXXXXX",
                                   parent != nullptr && *parent != '\0' ? parent : "/tmp");
    if (::mkdtemp(path.data()) == nullptr)
      return fail(Errc::io, fmt::format("cannot create {} for LOCKSTEP_SIM_DIR: {}; set TMPDIR",
                                        path, std::strerror(errno)));
    variables_.push_back("LOCKSTEP_SIM_DIR=" + path);
    directory_ = std::move(path);
    return {};
  }

  // What ordering costs is not the command's fault, and extends the timeout to at most twice.
  [[nodiscard]] bool is_past(Duration deadline) const {
    return real_now() >= deadline + std::min(front_.ordering_overhead(), options_.timeout);
  }

  // Returns what ChildProcess::poll() did, once the command has ended or must be killed.
  Result<std::optional<std::string>> serve(const std::vector<std::string>& command, unsigned start,
                                           Duration deadline) {
    std::vector<std::string> variables = variables_;
    variables.push_back(fmt::format("LOCKSTEP_SIM_START={}", start));
    ChildProcess child;
    TRY(child.start(command, std::move(variables), options_.verbose));
    front_.watch(child.pid());
    std::optional<std::string> end;
    while (!(end = child.poll()) && !session_.violation() && !scheduler_.wants_kill() &&
           !is_past(deadline))
      front_.serve_once(kExitDelayMax, child.descriptors());
    if (end && !scheduler_.wants_kill()) scheduler_.submit_remaining();
    // The report shows only the last lines, which may come from an earlier start.
    if (!child.output().empty()) output_ = child.output();
    return end;
  }

  Result<std::optional<Violation>> run_to_end(const std::vector<std::string>& command,
                                              std::string_view what, std::string_view rule) {
    const Duration deadline = real_now() + options_.timeout;
    std::optional<std::string> end;
    for (unsigned start = 1;; ++start) {
      TRY_ASSIGN(end, serve(command, start, deadline));
      if (end || !scheduler_.wants_kill() || session_.violation()) break;
      front_.close_connections();
      scheduler_.restart();
    }
    const TimePoint ended_at = session_.now();
    if (!end)
      return Violation{std::string(kCommandTimedOut),
                       fmt::format("the {} was still running after {} s of real time (--timeout)",
                                   what, std::chrono::duration<double>(options_.timeout).count()),
                       ended_at};
    session_.heal();
    session_.deliver_late_requests();
    session_.advance(kFinalPause);
    if (end->empty()) return std::nullopt;
    return Violation{std::string(rule), fmt::format("the {} {}", what, *end), ended_at};
  }

  const AppOptions& options_;
  std::vector<std::string> variables_;
  Session& session_;
  Scheduler scheduler_;
  HttpFront front_;
  std::string directory_;
  std::string output_;
};

}  // namespace

Result<AppRun> run_command_once(const AppOptions& options, std::uint64_t seed, FaultChoice faults,
                                OrderChoice order, Timeline* timeline) {
  TRY_ASSIGN(const Ports ports, open_ports(options.nodes, options.port));
  SessionOptions settings = session_options(options, seed, ports);
  settings.faults = std::move(faults);
  settings.keeps_commits = order.kind != OrderChoice::Kind::arrival;
  if (timeline != nullptr)
    settings.events = [timeline](const TraceEvent& event) { timeline->add(event); };
  Session session(std::move(settings));
  Result<AppRun> run = CommandRun(options, ports, session, std::move(order)).run();
  session.world().trace().set_sink(nullptr);
  return run;
}

}  // namespace lockstep::sim
