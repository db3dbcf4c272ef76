#include "sim/apptest/serve/app_options.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <optional>
#include <utility>

#include "base/duration.h"
#include "base/flags/command_line.h"
#include "sim/apptest/serve/descriptor.h"
#include "sim/apptest/serve/features/feature_flags.h"
#include "sim/apptest/workload/invariant_checker.h"
#include "sim/check/history/printable.h"
#include "sim/cli/options.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kAppNodesMax = 9;
constexpr std::uint64_t kPortMax = 65'535 - kAppNodesMax;
constexpr std::uint64_t kSecondsMax = 1'000'000;
constexpr std::uint64_t kJobsMax = 1'024;
constexpr std::uint64_t kStartTimeMax = 32'503'680'000;  // The year 3000.
// A sweep counts beyond its last seed.
constexpr std::uint64_t kSeedMax = INT64_MAX;

constexpr auto kValueFlags = std::to_array<std::string_view>(
    {"--seed", "--nodes", "--port", "--faults", "--invariant", "--invariants", "--clock",
     "--start-time", "--delay-limit", "--retry-limit"});
constexpr auto kTestValueFlags = std::to_array<std::string_view>(
    {"--seeds", "--jobs", "--timeout", "--shrink-limit", "--junit", "--report", "--order",
     "--check", "--sleep-limit", "--pause-limit"});
constexpr auto kReplayedFlags = std::to_array<std::string_view>(
    {"--nodes", "--port", "--invariant", "--invariants", "--clock", "--start-time", "--timeout",
     "--delay-limit", "--retry-limit", "--check", "--sleep-limit", "--pause-limit"});

template <class Number>
Status read_number(std::string_view text, std::uint64_t min, std::uint64_t max, Number& number) {
  std::uint64_t value = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (problem != std::errc{} || end != text.data() + text.size() || value < min || value > max)
    return fail(Errc::invalid, fmt::format("expected a number from {} to {}", min, max));
  number = static_cast<Number>(value);
  return {};
}

// A bare number means seconds.
Status read_duration(std::string_view text, Duration min, Duration max, Duration& duration) {
  std::int64_t count = 0;
  const Result<Duration> value =
      read_number(text, 0, kSecondsMax, count) ? Duration(seconds(count)) : parse_duration(text);
  if (!value || *value < min || *value > max)
    return fail(Errc::invalid,
                fmt::format("expected a duration such as 500ms, 15s or 2m, from {} to {}",
                            to_string(min), to_string(max)));
  duration = *value;
  return {};
}

Status read_seeds(std::string_view text, AppOptions& options) {
  const std::size_t dots = text.find("..");
  const std::string_view last = dots == std::string_view::npos ? text : text.substr(dots + 2);
  if (read_number(text.substr(0, dots), 0, kSeedMax, options.first_seed) &&
      read_number(last, options.first_seed, kSeedMax, options.last_seed))
    return {};
  return fail(Errc::invalid, "expected an ascending range such as 1..100");
}

Status add_invariants(const std::vector<SqlInvariant>& invariants, SessionOptions& session) {
  if (invariants.empty())
    return fail(Errc::invalid, "the file has no section \"-- @invariant NAME\"");
  for (const SqlInvariant& invariant : invariants) {
    TRY(check_syntax(invariant));
    session.invariants.push_back(invariant);
  }
  return {};
}

Result<std::string> read_whole_file(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string text;
  std::array<char, 1U << 16U> buffer;
  ssize_t count = -1;
  while (file.get() >= 0 && (count = ::read(file.get(), buffer.data(), buffer.size())) > 0) {
    text.append(buffer.data(), static_cast<std::size_t>(count));
    if (text.size() > kWorkloadBytesMax)
      return fail(Errc::invalid,
                  fmt::format("the file is larger than {} MiB", kWorkloadBytesMax >> 20U));
  }
  if (count < 0)
    return fail(Errc::io, fmt::format("cannot read the file: {}", std::strerror(errno)));
  return text;
}

// May replace `value` by what a replay must be given.
Status set_session_flag(std::string_view name, std::string& value, SessionOptions& session) {
  if (name == "--faults") {
    TRY_ASSIGN(session.faults, parse_faults(value));
  } else if (name == "--invariant") {
    TRY_ASSIGN(const SqlInvariant invariant, parse_invariant(value));
    return add_invariants({invariant}, session);
  } else if (name == "--invariants") {
    TRY_ASSIGN(const WorkloadFile file, read_workload_file(value));
    return add_invariants(file.invariants, session);
  } else if (name == "--clock") {
    if (value != "stepped" && value != "real")
      return fail(Errc::invalid, "expected stepped or real");
    session.follows_real_time = value == "real";
  } else {
    if (value == "now") value = std::to_string(std::time(nullptr));
    std::int64_t unix_seconds = 0;
    if (!read_number(value, 0, kStartTimeMax, unix_seconds))
      return fail(Errc::invalid, "expected \"now\", or a Unix time in seconds");
    session.start_time = WallTime{unix_seconds * 1'000};
  }
  return {};
}

Status set_app_flag(std::string_view name, std::string& value, AppOptions& options) {
  if (name == "--seed") TRY(read_number(value, 0, kSeedMax, options.first_seed));
  if (name == "--seed" || name == "--seeds") return read_seeds(value, options);
  if (name == "--nodes") return read_number(value, 1, kAppNodesMax, options.nodes);
  if (name == "--port") return read_number(value, 1, kPortMax, options.port);
  if (name == "--jobs") return read_number(value, 1, kJobsMax, options.jobs);
  const Duration longest = seconds(kSecondsMax);
  if (name == "--timeout") return read_duration(value, milliseconds(1), longest, options.timeout);
  if (name == "--shrink-limit") return read_duration(value, {}, longest, options.shrink_limit);
  for (const auto& [flag, limit] : {std::pair("--delay-limit", &options.delay_limit),
                                    {"--retry-limit", &options.session.retry_limit},
                                    {"--sleep-limit", &options.sleep_limit},
                                    {"--pause-limit", &options.pause_limit}})
    if (name == flag) return read_duration(value, {}, kAppFaultLengthMax, *limit);
  if (name == "--junit" || name == "--report") {
    if (value.empty()) return fail(Errc::invalid, "expected a file name");
    (name == "--junit" ? options.junit : options.report) = value;
    return {};
  }
  if (name == "--check") {
    if (value.empty()) return fail(Errc::invalid, "expected a shell command");
    if (!options.check.empty()) return fail(Errc::invalid, "join several commands with &&");
    options.check = value;
    return {};
  }
  if (name == "--order") {
    TRY_ASSIGN(options.order, parse_order(value));
    options.order_flag = value;
    return {};
  }
  if (name == "--faults") options.faults = value;
  return set_session_flag(name, value, options.session);
}

// Returns false if `name` is not a switch.
bool set_app_switch(const std::string& name, AppOptions& options) {
  if (name == "--foreign-keys") options.replay_flags += " " + name;
  for (const auto& [flag, is_on] : {std::pair("--help", &options.help),
                                    {"--verbose", &options.verbose},
                                    {"--foreign-keys", &options.session.foreign_keys},
                                    {"--test-retries", &options.test_retries},
                                    {"--json", &options.json},
                                    {"--fail-fast", &options.fail_fast}})
    if (name == flag) return *is_on = true;
  return false;
}

Status check_test_options(const AppOptions& options, bool has_seeds) {
  if (!has_seeds) return fail(Errc::invalid, "either --seeds A..B or --seed N is required");
  if (options.command.empty())
    return fail(Errc::invalid, "the test command is missing; put it after --");
  if (options.port != 0 && options.jobs > 1)
    return fail(Errc::invalid,
                "--port cannot be combined with --jobs: each job needs its own ports");
  if (!options.session.features.webhook_url.empty() && options.jobs > 1)
    return fail(Errc::invalid,
                "a webhook cannot be combined with --jobs: all jobs would send to the same URL");
  if (options.verbose && (options.first_seed != options.last_seed || options.json))
    return fail(Errc::invalid, "--verbose requires --seed, and cannot be combined with --json");
  return {};
}

// Only `test` sees whether the application is blocked, and only the stepped clock waits for that.
Status settle_order(AppOptions& options) {
  if (!options.is_test && options.session.faults.may_kill_application())
    return fail(Errc::invalid, "only lockstep-sim test can kill the application, which it starts");
  if (options.is_test && !options.session.follows_real_time) return {};
  if (!options.order_flag.empty() && options.order.kind != OrderChoice::Kind::arrival)
    return fail(Errc::invalid, "--clock real serves requests as they arrive; omit --order");
  options.order = {.kind = OrderChoice::Kind::arrival};
  return {};
}

void print_now(const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

void print_fault_on_demand(const DemandedFault& fault) {
  print_now(fmt::format("       fault {} on demand: {}\n", fault.name, fault.effect));
}

void print_request(const RequestRecord& request, bool shows_client) {
  std::string text = request_line(request, shows_client) + "\n";
  if (request.fault)
    text +=
        fmt::format("       fault {}: {}\n", name_of(request.fault->kind), request.fault_effect);
  print_now(text);
}

constexpr std::string_view kClusterFlagsHelp =
    R"(  --faults LIST          all (default), none, or a list of these, from which the seed draws:
                         lose_response, lose_request, kill_in_request, kill_leader, kill_follower,
                         partition, stale_read, stall_retry; lose_response@7 is that fault at
                         request 7. These must be named, as in all,pause_client: delay_request,
                         delay_response, pause_client, kill_app_before, kill_app_after
  --test-retries         also abort write transactions, at any statement or at COMMIT, with an error
                         that the application must retry; a fourth attempt is never aborted
  --retry-limit TIME     stall_retry holds the retry of a commit for this much real time, so that a
                         client with a shorter timeout gives up (default 3s); 0 turns it off
  --delay-limit TIME     reset a delayed request's connection if its client has not timed out
                         after this much real time (default 1s)
  --invariant SQL        a query that must return no rows after every commit; may be repeated
  --invariants FILE      read such queries from the @invariant sections of FILE
  --nodes N              the number of nodes (default 3, at most 9)
  --port N               use ports N, N+1, ... for the nodes, and the next one for the control
                         endpoint (default: any free ports)
  --foreign-keys         enforce foreign keys
  --clock MODE           stepped (default): virtual time passes only with requests; real: it
                         follows real time, and runs do not repeat exactly
  --start-time TIME      start the nodes' clocks at this Unix time, or "now" (default: November
                         2023, or now with --clock real)
  --verbose              print every request
  -h, --help             print this help
)";

}  // namespace

Result<WorkloadFile> read_workload_file(const std::string& path) {
  TRY_ASSIGN(const std::string text, read_whole_file(path));
  TRY_ASSIGN(WorkloadFile workload, parse_workload(text));
  for (const std::string& warning : workload.warnings)
    fmt::print(stderr, "lockstep-sim: warning: {}: {}\n", check::printable(path), warning);
  return workload;
}

Result<AppOptions> parse_app_options(const std::vector<std::string>& arguments) {
  AppOptions options;
  options.is_test = arguments.front() == "test";
  options.session.faults = parse_faults(options.faults).value();
  bool has_seeds = false;
  std::vector<std::string_view> with_value(kValueFlags.begin(), kValueFlags.end());
  std::vector<std::string_view> switches = {"--verbose", "--foreign-keys", "--test-retries"};
  with_value.insert(with_value.end(), kFeatureValueFlags.begin(), kFeatureValueFlags.end());
  switches.insert(switches.end(), kFeatureSwitches.begin(), kFeatureSwitches.end());
  const auto end = options.is_test ? std::ranges::find(arguments, "--") : arguments.end();
  if (end != arguments.end()) options.command.assign(end + 1, arguments.end());
  if (options.is_test) {
    with_value.insert(with_value.end(), kTestValueFlags.begin(), kTestValueFlags.end());
    switches.insert(switches.end(), {"--json", "--fail-fast"});
  }
  TRY_ASSIGN(auto given, split_command_line({arguments.begin() + 1, end}, with_value, switches));
  // These come first, because an invariant may need an extension.
  TRY_ASSIGN(options.replay_flags, take_feature_flags(given, options.session));
  for (auto& [name, value] : given) {
    if (name.empty() && options.is_test)
      return fail(Errc::invalid, fmt::format("unexpected {}; put -- before the command", value));
    if (name.empty()) return fail(Errc::invalid, "unknown option " + value);
    if (set_app_switch(name, options)) continue;
    if (const Status set = set_app_flag(name, value, options); !set)
      return fail(Errc::invalid, fmt::format("{} {}: {}", name, value, set.error().text));
    if (std::ranges::count(kReplayedFlags, name) > 0)
      options.replay_flags += fmt::format(" {} {}", name, shell_word(value));
    has_seeds = has_seeds || name.starts_with("--seed");
  }
  options.session.faults.tests_retries = options.test_retries;
  TRY(settle_order(options));
  if (options.is_test && !options.help) TRY(check_test_options(options, has_seeds));
  return options;
}

SessionOptions session_options(const AppOptions& options, std::uint64_t seed, const Ports& ports) {
  SessionOptions session = options.session;
  session.seed = seed;
  session.addresses = ports.node_addresses;
  if (options.verbose)
    session.on_finished = [has_clients = false](const RequestRecord& request) mutable {
      has_clients = has_clients || request.client > 1;
      print_request(request, has_clients);
    };
  if (options.verbose) session.on_demanded = print_fault_on_demand;
  if (options.verbose)
    session.on_late_response = [](const RequestRecord& request) {
      print_now(fmt::format("       client {} gets the response to {} only now\n", request.client,
                            request_name(request)));
    };
  return session;
}

std::string app_usage(bool is_test) {
  if (!is_test)
    return fmt::format(R"(usage: lockstep-sim serve [--seed N] [OPTIONS]

Puts a simulated cluster behind HTTP ports on 127.0.0.1, and prints their URLs. Any client works
against it. The seed injects faults, and so does a POST to the control endpoint: /kill_leader,
/partition, /stale_read, /lose_response and others. SIGINT or SIGTERM stops it and discards the data.

  --seed N               the seed (default 1)
{}{}
Exit status: 0 no violation; 1 an invariant was violated; 2 bad usage, a port is in use, or an
invariant could never be checked.

See docs/testing/applications.md.
)",
                       kFeatureFlagsHelp, kClusterFlagsHelp);
  return fmt::format(R"(usage: lockstep-sim test --seeds A..B [OPTIONS] -- COMMAND [ARGUMENT...]

Runs COMMAND once for each seed, against a new simulated cluster with that seed's faults. COMMAND
finds the cluster in LOCKSTEP_URL and LOCKSTEP_URLS, the control endpoint in LOCKSTEP_SIM_CONTROL,
and the seed in LOCKSTEP_SIM_SEED. A seed fails if COMMAND does, or if an invariant is violated.
The seed also orders the requests and responses of COMMAND's threads and processes. The faults and
the order of the lowest failing seed are shrunk, and reported with advice and a replay command.

  --seeds A..B           run seeds A to B
  --seed N               run one seed
  --jobs N               run N seeds at a time (default 1)
  --check COMMAND        run this shell command afterwards, without faults; it must succeed too
  --order ORDER          how concurrent requests are ordered: seed (default), serial, arrival, or
                         as in a replay command, such as 1x3,2,1x2 or 1h,2,1d
  --fail-fast            stop at the first failing seed
  --timeout TIME         fail a seed if COMMAND runs for longer (default 60s); a TIME is a
                         duration such as 500ms or 2m, or a number of seconds
  --shrink-limit TIME    begin no run for shrinking after this long (default 60s); 0 turns it off
  --sleep-limit TIME     hold a request for at most this long, so that threads that sleep or
                         compute can race with it (default 1.5s); 0 turns it off
  --pause-limit TIME     let this much of a pause_client fault pass in real time too, at most
                         twice in a run, for leases on the application's clock (default 2s)
  --json                 print the results as one JSON document instead of text
  --junit FILE           write the results to FILE as JUnit XML, with one test case per seed
  --report FILE          write an HTML timeline of the shrunk failure, or else of the last seed
{}{}
Exit status: 0 every seed passed; 1 a seed failed; 2 bad usage, COMMAND cannot be run or sent no
request, an invariant could never be checked, or an output file cannot be written.

See docs/testing/applications.md.
)",
                     kFeatureFlagsHelp, kClusterFlagsHelp);
}

std::string app_replay_command(const AppOptions& options, std::uint64_t seed,
                               std::string_view faults, std::string_view order) {
  std::string command = fmt::format("lockstep-sim test --seed {}", seed);
  // Recorded faults list their aborts, and the seed must draw no others.
  if (faults.empty() && options.test_retries) command += " --test-retries";
  if (faults.empty()) faults = options.faults;
  if (faults != "all") command += " --faults " + shell_word(faults);
  if (!order.empty()) command += " --order " + shell_word(order);
  command += options.replay_flags + " --";
  for (const std::string& word : options.command) command += " " + shell_word(word);
  return command;
}

}  // namespace lockstep::sim
