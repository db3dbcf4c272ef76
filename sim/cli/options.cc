#include "sim/cli/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <optional>
#include <utility>

#include "base/duration.h"
#include "base/flags/command_line.h"
#include "sim/cli/record/record_file.h"

namespace lockstep::sim {
namespace {

constexpr unsigned kAgeDaysMax = 3650;

std::optional<std::uint64_t> to_number(std::string_view text) {
  std::uint64_t value = 0;
  const auto [stop, problem] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (problem != std::errc{} || stop != text.data() + text.size()) return std::nullopt;
  return value;
}

Status set_seeds(std::string_view text, SimOptions& options) {
  const auto range = parse_seed_range(text);
  if (!range) {
    return fail(Errc::invalid,
                fmt::format("--seeds {}: expected an ascending range such as 1..1000", text));
  }
  options.first_seed = range->first;
  options.last_seed = range->last;
  return {};
}

Status set_duration(std::string_view text, SimOptions& options) {
  const auto duration = parse_duration(text);
  if (!duration || *duration <= Duration::zero())
    return fail(Errc::invalid,
                fmt::format("--duration {}: expected a time such as 90s, 12h or 3d", text));
  options.duration = *duration;
  return {};
}

Status set_shard(std::string_view text, SimOptions& options) {
  const auto slash = std::min(text.find('/'), text.size());
  const auto shard = to_number(text.substr(0, slash));
  const auto shards = to_number(text.substr(std::min(slash + 1, text.size())));
  if (!shard || !shards || *shard >= *shards || *shards > 1'000'000)
    return fail(
        Errc::invalid,
        fmt::format(
            "--shard {}: expected I/N with I from 0 to N-1 and N at most 1000000, such as 0/16",
            text));
  options.shard = *shard;
  options.shards = *shards;
  return {};
}

// Seeds are dealt in runs of neighbours, whose lengths differ by one at most.
Status take_share(SimOptions& options) {
  const std::uint64_t seeds = options.last_seed - options.first_seed + 1;
  const std::uint64_t length = seeds / options.shards;
  const std::uint64_t longer = seeds % options.shards;
  const std::uint64_t mine = length + (options.shard < longer ? 1 : 0);
  if (mine == 0) return fail(Errc::invalid, "--shard: there are fewer seeds than shards");
  options.first_seed += options.shard * length + std::min(options.shard, longer);
  options.last_seed = options.first_seed + mine - 1;
  return {};
}

// Maps the flag names of release 0.1.0 to the current ones.
std::string_view current_name(std::string_view name) {
  if (name == "--story") return "--scenario";
  if (name == "--write-story") return "--write-scenario";
  if (name == "--find-story") return "--find-scenario";
  if (name == "--marathon") return "--soak";
  return name;
}

// Options that take a value.
Status set_value(std::string_view name, std::string_view value, SimOptions& options) {
  if (std::ranges::count(kDebugFlags, name) > 0) return set_debug_flag(name, value, options.debug);
  if (name == "--seeds") return set_seeds(value, options);
  if (name == "--shard") return set_shard(value, options);
  if (name == "--duration") return set_duration(value, options);
  if (name == "--bug") {
    const auto bug = bug_from_name(value);
    if (!bug)
      return fail(Errc::invalid,
                  fmt::format("--bug {}: no such injected bug; see --list-bugs", value));
    options.bug = *bug;
    return {};
  }
  if (name == "--scenario" || name == "--find-scenario" || name == "--write-scenario") {
    if (value.empty()) return fail(Errc::invalid, fmt::format("{} needs a file name", name));
    if (!options.story_file.empty() || !options.found_story_file.empty())
      return fail(Errc::invalid,
                  "use only one of --scenario, --write-scenario and --find-scenario");
    options.draws_stories = name == "--find-scenario";
    (name == "--scenario" ? options.story_file : options.found_story_file) = value;
    return {};
  }
  for (const auto& [flag, path] : {std::pair("--histories", &options.histories),
                                   {"--junit", &options.junit},
                                   {"--failures", &options.failures},
                                   {"--record", &options.record_file},
                                   {"--replay", &options.replay_file},
                                   {"--plan", &options.plan_file},
                                   {"--workload", &options.workload_file}}) {
    if (name != flag) continue;
    if (value.empty()) return fail(Errc::invalid, fmt::format("{} needs a path", name));
    *path = value;
    return {};
  }
  if (name == "--bug-until") {
    TRY_ASSIGN(options.bug_until, parse_virtual_time(name, value));
    return {};
  }
  auto number = to_number(value);
  if (!number && (name == "--limit" || name == "--shrink-limit")) {
    const auto length = parse_duration(value);
    if (!length || *length % seconds(1) != Duration::zero())
      return fail(Errc::invalid,
                  fmt::format("{} {}: expected whole seconds, such as 15, 15s or 2m", name, value));
    number = static_cast<std::uint64_t>(*length / seconds(1));
  }
  if (!number)
    return fail(Errc::invalid, fmt::format("{} {}: expected a non-negative integer", name, value));
  if (name == "--seed") {
    options.single = true;
    options.first_seed = options.last_seed = *number;
    return {};
  }
  const unsigned least = name == "--shrink-limit" ? 0 : 1;
  if (*number < least || *number > 1'000'000) {
    return fail(Errc::invalid,
                fmt::format("{} {}: expected a number from {} to 1000000", name, value, least));
  }
  const auto small = static_cast<unsigned>(*number);
  if (name == "--jobs") options.jobs = small;
  if (name == "--scale") options.scale = small;
  if (name == "--soak") options.hours = small;
  if (name == "--age") options.days = small;
  if (name == "--limit") options.limit_s = small;
  if (name == "--shrink-limit") options.shrink_limit_s = small;
  return {};
}

// Returns false if `name` is not a switch.
bool set_switch(std::string_view name, SimOptions& options) {
  if (name == "--knossos" || name == "--porcupine") {
    options.foreign = name == "--knossos" ? check::Foreign::knossos : check::Foreign::porcupine;
    return true;
  }
  for (const auto& [flag, is_on] : {std::pair("--help", &options.help),
                                    {"--list-bugs", &options.list_bugs},
                                    {"--verbose", &options.debug.verbose},
                                    {"--stats", &options.stats},
                                    {"--twice", &options.twice},
                                    {"--shrink", &options.shrink},
                                    {"--causality", &options.causality},
                                    {"--json", &options.json},
                                    {"--require-coverage", &options.requires_coverage},
                                    {"--fail-fast", &options.fail_fast}})
    if (name == flag) return *is_on = true;
  return false;
}

Result<std::vector<Argument>> split_sim_arguments(const std::vector<std::string>& arguments) {
  std::vector<std::string_view> with_value = {
      "--seed",           "--seeds",        "--jobs",      "--bug",      "--scale",
      "--limit",          "--shard",        "--histories", "--scenario", "--find-scenario",
      "--write-scenario", "--soak",         "--junit",     "--failures", "--replay",
      "--plan",           "--shrink-limit", "--bug-until", "--workload", "--story",
      "--write-story",    "--find-story",   "--marathon",  "--age",      "--duration",
      "--record"};
  with_value.insert(with_value.end(), kDebugFlags.begin(), kDebugFlags.end());
  return split_command_line(
      arguments, with_value,
      {"--list-bugs", "--verbose", "--stats", "--knossos", "--porcupine", "--twice", "--shrink",
       "--causality", "--json", "--fail-fast", "--require-coverage"});
}

Status check_debug_combination(const SimOptions& options) {
  const DebugOptions& debug = options.debug;
  const bool one_seed = (options.single && options.first_seed == options.last_seed) ||
                        !options.replay_file.empty() || options.shrink || options.causality;
  const bool looks_inside = debug.traces() || debug.at || !debug.report_file.empty();
  if (looks_inside && !one_seed)
    return fail(Errc::invalid, "--verbose, --trace, --at and --report require --seed or --replay");
  if (looks_inside && !options.found_story_file.empty() && !debug.verbose)
    return fail(
        Errc::invalid,
        "--trace, --at and --report cannot be combined with --write-scenario or --find-scenario");
  if (debug.trace_file == "-" && (options.json || options.foreign))
    return fail(Errc::invalid,
                "--trace - needs standard output for itself; write the trace to a file");
  if (debug.at && (options.json || !options.junit.empty() || options.foreign))
    return fail(Errc::invalid,
                "--at stops the run before its verdict, so it cannot be combined with --json, "
                "--junit, --knossos or --porcupine");
  return {};
}

Status check_plan_combination(const SimOptions& options, bool seeds_given) {
  const bool replays = !options.replay_file.empty();
  if (replays && (seeds_given || options.shards > 1 || options.scale != 1))
    return fail(Errc::invalid,
                "--replay runs a plan in place of a seed, so it cannot be combined "
                "with --seed, --seeds, --shard or --scale");
  const bool has_other_mode =
      options.hours > 0 || options.days > 0 || !options.found_story_file.empty();
  const bool has_scenario = !options.story_file.empty();
  if ((replays || options.shrink || options.causality) && has_other_mode)
    return fail(Errc::invalid,
                "--replay, --shrink and --causality cannot be combined with --soak, --age, "
                "--write-scenario or --find-scenario");
  if (replays && has_scenario)
    return fail(Errc::invalid, "use only one of --replay and --scenario");
  const bool needs_own_clients =
      has_other_mode || has_scenario || options.foreign || !options.histories.empty();
  if (!options.workload_file.empty() && needs_own_clients)
    return fail(Errc::invalid,
                "--workload cannot be combined with --soak, --age, a scenario or histories, which "
                "all use the built-in workloads");
  if (options.shrink && options.causality)
    return fail(Errc::invalid, "use --shrink first, and then --causality with --replay");
  if (!options.shrink && options.shrink_limit_s != SimOptions().shrink_limit_s)
    return fail(Errc::invalid, "--shrink-limit requires --shrink");
  if (options.bug_until && (options.bug == Bug::none || options.shrink || options.causality))
    return fail(Errc::invalid,
                "--bug-until requires --bug, and cannot be combined with --shrink or --causality");
  return {};
}

// --plan alone stands for --shrink --shrink-limit 0. It is easily mistaken for --replay, so it does
// not replace a file.
Status settle_plan_without_shrink(SimOptions& options) {
  if (options.shrink || options.plan_file.empty()) return {};
  if (!options.single || options.causality || options.bug_until || options.hours > 0 ||
      options.days > 0 || !options.found_story_file.empty())
    return fail(Errc::invalid,
                "--plan requires --shrink, or --seed without --causality, --bug-until, --soak, "
                "--age, --write-scenario and --find-scenario; --replay FILE runs a plan");
  const bool is_regular_file = hash_of_file(options.plan_file).has_value();
  if (is_regular_file)
    return fail(Errc::invalid,
                fmt::format("--plan {}: the file exists. Remove it to save the seed there, or run "
                            "it with --replay",
                            options.plan_file));
  options.shrink = true;
  options.shrink_limit_s = 0;
  return {};
}

Status check_sweep_combination(const SimOptions& options) {
  const bool is_sweep = !options.single && options.replay_file.empty() && !options.shrink &&
                        !options.causality && options.found_story_file.empty() && !options.foreign;
  const bool keeps_record = !options.record_file.empty();
  if (!is_sweep && (keeps_record || options.duration || options.requires_coverage))
    return fail(Errc::invalid,
                "--record, --duration and --require-coverage require --seeds, and cannot be "
                "combined with --shrink, --causality, --write-scenario, --find-scenario, --knossos "
                "or --porcupine");
  if (keeps_record && options.record_file == options.junit)
    return fail(Errc::invalid, "--record and --junit need different files");
  if (options.requires_coverage && !tries_everything(options))
    return fail(Errc::invalid,
                "--require-coverage cannot be combined with --bug, --soak, --age, --scenario or "
                "--workload, which are not meant to exercise everything");
  return {};
}

}  // namespace

Result<SimOptions> parse_sim_options(const std::vector<std::string>& arguments) {
  SimOptions options;
  bool seeds_given = false;
  TRY_ASSIGN(const auto given, split_sim_arguments(arguments));
  for (const auto& [name, value] : given) {
    if (name.empty()) return fail(Errc::invalid, "unknown option " + value);
    if (!set_switch(name, options)) TRY(set_value(current_name(name), value, options));
    seeds_given = seeds_given || name == "--seed" || name == "--seeds";
  }
  if (!seeds_given && options.replay_file.empty() && !options.help && !options.list_bugs) {
    return fail(Errc::invalid, "either --seed N or --seeds A..B is required, or --replay FILE");
  }
  TRY(check_plan_combination(options, seeds_given));
  TRY(settle_plan_without_shrink(options));
  TRY(check_sweep_combination(options));
  TRY(check_debug_options(options.debug));
  TRY(check_debug_combination(options));
  const bool has_story = !options.story_file.empty() || !options.found_story_file.empty();
  const bool has_history = options.foreign || !options.histories.empty();
  if (options.hours > 0 && (has_story || has_history || options.scale != 1)) {
    return fail(Errc::invalid,
                "--soak cannot be combined with a scenario, --histories, --knossos, --porcupine or "
                "--scale");
  }
  if (options.days > 0 && (options.hours > 0 || has_story || has_history || options.scale != 1))
    return fail(Errc::invalid,
                "--age cannot be combined with --soak, a scenario, --histories, --knossos, "
                "--porcupine or --scale");
  if (options.days > kAgeDaysMax)
    return fail(Errc::invalid,
                fmt::format("--age {}: expected at most {} days", options.days, kAgeDaysMax));
  const bool has_results = options.json || !options.junit.empty();
  if (has_results && options.foreign)
    return fail(Errc::invalid,
                "--json and --junit do not include the verdict of --knossos or --porcupine; run "
                "the external checker in a separate command");
  if ((has_results || !options.failures.empty()) && !options.found_story_file.empty())
    return fail(Errc::invalid,
                "--json, --junit and --failures cannot be combined with --write-scenario or "
                "--find-scenario");
  options.all_shards = {.first = options.first_seed, .last = options.last_seed};
  if (options.shards > 1) TRY(take_share(options));
  return options;
}

std::string_view sim_usage() {
  return R"(usage: lockstep-sim --seed N [--trace FILE]
       lockstep-sim --seed N --at TIME [--node NAME [--sql QUERY]]
       lockstep-sim --seeds A..B [--jobs N] [--twice] [--bug NAME]
       lockstep-sim --seed N --shrink [--plan FILE]
       lockstep-sim --seed N --plan FILE
       lockstep-sim --replay FILE
       lockstep-sim --seed N --write-scenario FILE [--bug NAME]
       lockstep-sim merge RECORD...                 combine the records of shards
       lockstep-sim serve [--seed N]                put a simulated cluster behind real ports
       lockstep-sim test --seeds A..B -- COMMAND    run an application's test against each seed

Runs a Lockstep cluster in a deterministic simulation, injects network, disk, clock and process
faults, and checks invariants. The same binary and seed always produce the same run.

  --seed N               run one seed; print its configuration and trace hash, or a failure report
  --seeds A..B           run seeds A to B; print a summary and the report of the lowest failing seed
  --workload FILE        run the schema, transactions and SQL invariants in FILE instead of the
                         built-in workloads; --replay needs it too
  --jobs N               use N processes (default: one per CPU)
  --shard I/N            split the seeds into N parts and run part I, counted from 0
  --duration TIME        start no more seeds after this much real time, such as 90s, 12h or 3d
  --record FILE          keep the finished seeds, failures and counts in FILE; if FILE exists,
                         resume it, and include its seeds in the results
  --require-coverage     fail if a fault, condition or invariant was never exercised; without this
                         flag, only a sweep of 20000 or more seeds does
  --twice                run each seed twice and fail if the trace hashes differ
  --fail-fast            stop at the first failing seed
  --json                 print the results as one JSON document instead of text
  --junit FILE           write the results to FILE as JUnit XML, with one test case per seed
  --failures DIR         write the report of each failing seed to DIR/seed-N.txt, and its plan to
                         DIR/seed-N.plan
  --stats                also print the tables of counters and coverage
  --scale N              make the fault phase of each run N times longer
  --soak H               simulate H hours per seed, with a burst of faults and of requests with
                         idempotency keys in each hour (also --marathon)
  --age DAYS             age a cluster with lockstepd's default limits, and check retention, expiry
                         and growth; idle time is skipped
  --limit S              fail a seed after S seconds of CPU time (default 60), and S more for each
                         day of --soak or each week of --age
  --bug NAME             enable an injected bug and stop at the first violation
  --bug-until TIME       switch the injected bug off at this virtual time
  --list-bugs            list the injected bugs
  --scenario FILE        use the fault schedule in FILE instead of random faults (also --story)
  --write-scenario FILE  reduce the faults of a failing seed to a scenario and write it to FILE;
                         with --seeds, prefer one that fails at least 4 of 8 trial runs
                         (also --write-story)
  --find-scenario FILE   generate a scenario from each seed, shorten one that violates an
                         invariant and write it to FILE (also --find-story)
  --histories DIR        write each seed's client history to DIR/N.jsonl (registers) and
                         DIR/N.edn (transactions)
  --knossos              also check the histories with Knossos and Elle
  --porcupine            also check the histories with Porcupine
  --version              print the version and commit
  -h, --help             print this help

From a failure to its cause (with --seeds, for the lowest failing seed):
  --shrink               reduce the run to a short plan of faults and client operations that
                         fails the same check, write it to a file, and replay it
  --plan FILE            the file for --shrink (default: seed-N.plan, or shrunk.plan for a replay);
                         without --shrink, save the run of --seed, even if it passes, in a new FILE
  --shrink-limit S       stop shrinking after S seconds of CPU time in all processes (default 45);
                         0 saves the run without shrinking it
  --replay FILE          run a plan in place of a seed, and say where it diverges from its recording
  --causality            continue the run from many moments with other faults, and show when the
                         failure became likely and when certain; --report draws the curve

With --seed or --replay:
  --report FILE          write an HTML page with a timeline of roles, faults, messages and
                         client operations
  --trace FILE           write every event to FILE; "-" is standard output
  --verbose              write every event to standard error
  --trace-format FORMAT  text (default), or json for one JSON object per line
  --node LIST            trace only these nodes, such as n1,n3
  --kind LIST            trace only these kinds: message, disk, node, role, index, sql, nemesis,
                         fault, heal, admin, client, http, log, violation, hash (default: all but
                         hash)
  --from TIME            trace only events from this virtual time on, in seconds
  --to TIME              trace only events up to this virtual time
  --at TIME              stop at this virtual time and show each node's Raft state; with --node,
                         also that node's log and files
  --sql QUERY            with --at and --node: run QUERY on a copy of that node's database instead

Exit status: 0 no violation; 1 a violation (the last lines give the seed and the replay command),
or the sweep left something unexercised (see --require-coverage); 2 bad usage, a bad plan or
record, or an output file cannot be written. After SIGTERM, SIGINT or SIGHUP, a sweep writes the
results of its finished seeds, and ends by that signal.
With --knossos or --porcupine also: 1 the external checker disagrees, 2 it reached no verdict,
3 it could not be run.

See simulator.md, applications.md, workloads.md, debugging.md, plans.md and ci.md in docs/testing/.
)";
}

void use_plan(SimOptions& options, Plan plan, std::string file) {
  // A sweep counts beyond its last seed.
  options.first_seed = options.last_seed = std::min(plan.noise, UINT64_MAX - 1);
  options.single = true;
  options.scale = 1;
  options.story_file.clear();
  options.run_instead = nullptr;
  options.plan = std::move(plan);
  options.replay_file = std::move(file);
}

std::string shell_word(std::string_view text) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("_-./+,:=@").contains(static_cast<char>(c));
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

bool tries_everything(const SimOptions& options) {
  return options.bug == Bug::none && options.hours == 0 && options.days == 0 &&
         options.story_file.empty() && options.workload_file.empty() && !options.run_instead;
}

std::string replay_flags(const SimOptions& options) {
  std::string command;
  if (options.bug != Bug::none) command += fmt::format(" --bug {}", bug_name(options.bug));
  if (options.bug_until) command += " --bug-until " + seconds_text(*options.bug_until);
  if (!options.story_file.empty()) command += " --scenario " + shell_word(options.story_file);
  if (!options.workload_file.empty()) command += " --workload " + shell_word(options.workload_file);
  if (options.scale != 1) command += fmt::format(" --scale {}", options.scale);
  if (options.hours > 0) command += fmt::format(" --soak {}", options.hours);
  if (options.days > 0) command += fmt::format(" --age {}", options.days);
  if (options.limit_s != SimOptions().limit_s)
    command += fmt::format(" --limit {}", options.limit_s);
  if (options.twice) command += " --twice";
  return command;
}

std::string replay_command(const SimOptions& options, std::uint64_t seed) {
  if (options.replay_instead) return options.replay_instead(seed);
  const std::string run =
      options.plan ? "--replay " + shell_word(options.replay_file) : fmt::format("--seed {}", seed);
  return "lockstep-sim " + run + replay_flags(options);
}

}  // namespace lockstep::sim
