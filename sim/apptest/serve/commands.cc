#include "sim/apptest/serve/commands.h"

#include <fmt/format.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <memory>
#include <set>
#include <utility>

#include "sim/apptest/app/app_report.h"
#include "sim/apptest/serve/app_options.h"
#include "sim/apptest/serve/http_front.h"
#include "sim/apptest/serve/test_command.h"
#include "sim/apptest/workload/invariant_checker.h"
#include "sim/apptest/workload/workload_run.h"
#include "sim/check/history/printable.h"
#include "sim/cli/report.h"

namespace lockstep::sim {
namespace {

// A signal that arrives just before poll() is noticed after this long.
constexpr auto kSignalDelayMax = std::chrono::milliseconds(200);

volatile std::sig_atomic_t is_stopping = 0;

Result<int> run_serve_command(const AppOptions& options) {
  for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { is_stopping = 1; });
  // A script may read only the URLs, and then close the pipe.
  std::signal(SIGPIPE, SIG_IGN);
  const auto say = [](const std::string& text) {
    std::fwrite(text.data(), 1, text.size(), stdout);
    std::fflush(stdout);
  };
  TRY_ASSIGN(const Ports ports, open_ports(options.nodes, options.port));
  Session session(session_options(options, options.first_seed, ports));
  Scheduler scheduler(session, {.order = options.order, .delay_limit = options.delay_limit});
  HttpFront front(ports, session, scheduler);
  for (const std::string& variable : ports.environment(options.first_seed)) say(variable + "\n");
  bool has_reported = false;
  std::set<std::string> warned;
  while (is_stopping == 0 && !session.is_broken()) {
    front.serve_once(kSignalDelayMax, {});
    for (const std::string& skipped : session.commits().skipped())
      if (warned.insert(skipped).second) fmt::print(stderr, "lockstep-sim: warning: {}\n", skipped);
    if (session.violation() && !std::exchange(has_reported, true))
      say(app_report(summarize_session(session, std::nullopt), {}, ""));
  }
  say(fmt::format("served {} with {} in {} s of virtual time\n",
                  counted(session.requests(), "request"), counted(session.fault_count(), "fault"),
                  seconds_text(session.world().now())));
  if (session.is_broken()) {
    const Violation& own = *session.world().violations().first();
    say(fmt::format("the simulation cannot continue: {}: {}\n", own.rule,
                    check::printable(own.text)));
  }
  print_warnings(kUnusedFaultsHeading, unused_faults(session));
  if (has_reported) return 1;
  TRY(session.commits().all_were_checked());
  return 0;
}

Result<WorkloadFile> runnable_workload(const std::string& path) {
  TRY_ASSIGN(WorkloadFile workload, read_workload_file(path));
  if (workload.transactions.empty())
    return fail(Errc::invalid, "the file has no section \"-- @transaction NAME\"");
  TRY(check_workload_sql(workload));
  if (workload.invariants.empty())
    fmt::print(stderr,
               "lockstep-sim: warning: {}: the file has no section \"-- @invariant NAME\", so only "
               "Lockstep's own invariants are checked\n",
               check::printable(path));
  return workload;
}

}  // namespace

bool is_app_command(const std::vector<std::string>& arguments) {
  return !arguments.empty() && (arguments.front() == "serve" || arguments.front() == "test");
}

int run_app_command(const std::vector<std::string>& arguments) {
  const auto options = parse_app_options(arguments);
  if (!options) {
    fmt::print(stderr, "lockstep-sim: {}\nRun lockstep-sim {} --help for usage.\n",
               check::printable(options.error().text), arguments.front());
    return 2;
  }
  if (options->help) {
    fmt::print("{}", app_usage(options->is_test));
    return 0;
  }
  const auto status = options->is_test ? run_test_command(*options) : run_serve_command(*options);
  if (!status) fmt::print(stderr, "lockstep-sim: {}\n", status.error().text);
  return status.value_or(2);
}

Status use_workload_file(SimOptions& options) {
  auto workload = runnable_workload(options.workload_file);
  if (!workload)
    return fail(Errc::invalid,
                check::printable(options.workload_file) + ": " + workload.error().text);
  const auto file = std::make_shared<FileWorkload>(std::move(*workload));
  options.workload = file;
  options.run_instead = [file](std::uint64_t seed, const RunOptions& run) {
    return file->run(seed, run);
  };
  return {};
}

}  // namespace lockstep::sim
