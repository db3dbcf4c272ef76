#include "chaos/run/swarm.h"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <thread>
#include <utility>

#include "chaos/plan/plan_map.h"
#include "chaos/run/run.h"
#include "chaos/util/text.h"
#include "sim/check/history_parse.h"

namespace lockstep::chaos {
namespace {

namespace fs = std::filesystem;

// A swarm has a run without faults now and then: what is wrong there is wrong with the judges, or
// with the machine.
constexpr std::uint64_t kControlEvery = 20;

// To found a cluster takes more processor than to run it: not all at once.
constexpr Duration kStagger = seconds(3);

std::string text_of(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

Verdict judge_folder(const std::string& folder, std::optional<check::Foreign> foreign) {
  const auto history =
      check::parse_history(text_of(folder + "/history.jsonl"), check::Format::jsonl, {});
  const auto lists = check::parse_lists(text_of(folder + "/transactions.edn"));
  Verdict verdict;
  if (!history || !lists || history->operations.empty()) {
    const std::string problem =
        !fs::exists(folder + "/history.jsonl")
            ? "history.jsonl is missing; give the directory of one run, such as chaos-out/seed-1"
        : !history ? "history.jsonl: " + history.error().text
        : !lists   ? "transactions.edn: " + lists.error().text
                   : "history.jsonl has no operations";
    verdict = {Cause::infrastructure, "cannot check the run in " + folder + "\n" + problem};
  } else {
    verdict = judge(*history, nullptr);
    add(verdict, judge(*lists));
    if (foreign) add(verdict, ask_foreign(*foreign, *history, *lists));
    fmt::print("{} operations, {} transactions\n", history->operations.size(),
               lists->transactions.size());
  }
  return verdict;
}

struct Totals {
  Verdict worst;
  std::uint64_t runs = 0;
  std::uint64_t bugs = 0;
  std::uint64_t troubles = 0;  // of the machine
  std::uint64_t inconclusive = 0;
  std::uint64_t recoveries = 0;
  std::uint64_t quick_recoveries = 0;
  Duration used{};
  std::uint64_t operations = 0;
  std::map<std::string, FaultCount> faults;
  Staleness staleness;
};

void count(Totals& totals, const Summary& summary) {
  ++totals.runs;
  totals.bugs += is_bug(summary.verdict.cause) ? 1 : 0;
  totals.troubles += summary.verdict.cause == Cause::infrastructure ? 1 : 0;
  totals.inconclusive += summary.verdict.cause == Cause::inconclusive ? 1 : 0;
  totals.used += summary.used;
  if (summary.recovery > Duration()) {
    ++totals.recoveries;
    totals.quick_recoveries += summary.recovery <= kRecoveryBar ? 1 : 0;
  }
  totals.operations += summary.operations;
  for (const auto& [name, each] : summary.faults) {
    totals.faults[name].asked += each.asked;
    totals.faults[name].effective += each.effective;
  }
  for (std::size_t i = 0; i < 4; ++i) {
    totals.staleness.reads[i] += summary.staleness.reads[i];
    totals.staleness.stale[i] += summary.staleness.stale[i];
  }
  add(totals.worst, summary.verdict);
}

// `folder` is empty if the run's files are not kept.
void print_run(const SwarmOptions& options, std::uint64_t seed, const Summary& summary,
               const std::string& folder, Duration took) {
  FaultCount faults;
  for (const auto& [name, each] : summary.faults) {
    faults.asked += each.asked;
    faults.effective += each.effective;
  }
  fmt::print("seed {}: {}; {}, {} operations ({} with unknown outcome), {:.1f} s\n", seed,
             in_a_word(summary.verdict.cause),
             faults.asked == 0
                 ? "no faults injected"
                 : fmt::format("{} of {} faults had an effect", faults.effective, faults.asked),
             summary.operations, summary.unknown,
             static_cast<double>(took / milliseconds(1)) / 1000);
  std::string details;
  for (const std::string& line : summary.limitations) details += indented(line);
  details += indented(summary.verdict.words);
  if (summary.rate_before > 0 && faults.asked > 0)
    details += fmt::format("  throughput: {} ops/s before the faults, {} ops/s during them\n",
                           summary.rate_before, summary.rate_during);
  if (summary.recovery >= kRecoveryPatience) {
    details += fmt::format(
        "  recovery: still below half of the initial throughput {} s after the last fault\n",
        kRecoveryPatience / seconds(1));
  } else if (summary.recovery > Duration()) {
    details += fmt::format(
        "  recovery: back to half of the initial throughput {} ms after the last fault\n",
        summary.recovery / milliseconds(1));
  }
  if (!folder.empty()) {
    const std::string report = folder + "/report.html";
    details += indented(fs::exists(report) ? "report: " + report : "files: " + folder);
  }
  if (summary.verdict.cause != Cause::none)
    details += indented("to run it again: " + replay_command(options, seed));
  fmt::print("{}", details);
  std::fflush(stdout);
}

void print_totals(const Totals& totals) {
  fmt::print("\n{} {}, {} s under load, {} operations; {} BUG, {} INFRA, {} INCONCLUSIVE\n",
             totals.runs, totals.runs == 1 ? "run" : "runs", totals.used / seconds(1),
             totals.operations, totals.bugs, totals.troubles, totals.inconclusive);
  if (totals.recoveries > 0)
    fmt::print("recovered within {} s of the last fault: {} of {}\n", kRecoveryBar / seconds(1),
               totals.quick_recoveries, totals.recoveries);
  if (!totals.faults.empty()) fmt::print("{:<20}{:>9}{:>11}\n", "fault", "attempted", "effective");
  for (const auto& [name, each] : totals.faults)
    fmt::print("{:<20}{:>9}{:>11}\n", name, each.asked, each.effective);
  fmt::print("stale reads: none {} of {}, weak {} of {}, linearizable {} of {}, strong {} of {}\n",
             totals.staleness.stale[0], totals.staleness.reads[0], totals.staleness.stale[1],
             totals.staleness.reads[1], totals.staleness.stale[2], totals.staleness.reads[2],
             totals.staleness.stale[3], totals.staleness.reads[3]);
}

int not_replayed() {
  fmt::print("NOT-REPLAYED: {}\n", kNoFaultReplayed);
  return static_cast<int>(Cause::inconclusive);
}

}  // namespace

int run_swarm(const SwarmOptions& options) {
  using Steady = std::chrono::steady_clock;
  struct Going {
    std::uint64_t seed = 0;
    std::string folder;
    Steady::time_point began;
    SwarmOptions options;
  };
  const auto began = Steady::now();
  std::map<pid_t, Going> going;
  Totals totals;
  std::uint64_t started = 0;
  // A bug is to be looked at, not to be buried under the next run.
  const auto goes_on = [&] {
    const bool has_time = Steady::now() - began + options.run_length <= options.length;
    return (started == 0 || has_time) && !is_bug(totals.worst.cause);
  };
  while (goes_on() || !going.empty()) {
    while (going.size() < options.jobs && goes_on()) {
      if (started > 0 && started < options.jobs) std::this_thread::sleep_for(kStagger);
      const std::uint64_t seed = options.seed + started++;
      const std::string folder =
          fs::absolute(options.folder).string() + "/seed-" + std::to_string(seed);
      SwarmOptions chosen = options;
      chosen.null_run = options.null_run || started % kControlEvery == 0;
      const auto pid = start_apart(chosen, seed, folder);
      if (!pid) {
        std::fprintf(stderr, "%s\n", pid.error().text.c_str());
        return static_cast<int>(Cause::infrastructure);
      }
      going[*pid] = {seed, folder, Steady::now(), chosen};
    }
    const auto ended = going.find(::waitpid(-1, nullptr, 0));
    if (ended == going.end()) continue;
    const Going run = std::move(ended->second);
    going.erase(ended);
    Summary summary = load_summary(run.folder + "/summary");
    // Not within the run, whose namespaces have no network to fetch a judge from.
    if (options.foreign && summary.verdict.cause == Cause::none)
      summary.verdict = judge_folder(run.folder, options.foreign);
    count(totals, summary);
    // The last one stays, for who wants to see a report.
    std::error_code ignored;
    const bool is_dull = summary.verdict.cause == Cause::none && summary.recovery <= kRecoveryBar;
    const bool discard = is_dull && (goes_on() || !going.empty());
    print_run(run.options, run.seed, summary, discard ? "" : run.folder, Steady::now() - run.began);
    if (discard) fs::remove_all(run.folder, ignored);
  }
  print_totals(totals);
  return static_cast<int>(totals.worst.cause);
}

int run_replay(const SwarmOptions& options, std::uint64_t tries) {
  const RealCluster cluster{.nodes = cluster_size(options)};
  const sim::Plan& plan = *options.plan;
  fmt::print("{}", describe_mapping(plan, cluster));
  const auto faults = map_faults(plan, cluster);
  const auto never_replayed =
      std::ranges::count_if(faults, [](const MappedFault& each) { return !each.omitted.empty(); });
  if (!faults.empty() && never_replayed == std::ssize(faults)) return not_replayed();
  auto omitted = never_replayed;
  std::uint64_t missed = 0;
  Verdict last;
  for (std::uint64_t i = 0; i < tries; ++i) {
    const std::uint64_t seed = options.seed + i;
    const std::string folder =
        fs::absolute(options.folder).string() + "/seed-" + std::to_string(seed);
    const auto began = std::chrono::steady_clock::now();
    const Summary summary = run_apart(options, seed, folder);
    print_run(options, seed, summary, folder, std::chrono::steady_clock::now() - began);
    if (summary.verdict.words == kNoFaultReplayed) return not_replayed();
    omitted =
        never_replayed + std::ranges::count_if(summary.limitations, [](const std::string& line) {
          return line.contains("NOT REPLAYED");
        });
    if (is_bug(summary.verdict.cause)) {
      const std::string& words = summary.verdict.words;
      const std::string& there = plan.violates;
      fmt::print("REPRODUCED at try {}: {}{}\n", i + 1,
                 printable(words.substr(0, words.find('\n'))),
                 there.empty() ? "" : " (in the simulator: " + printable(there) + ")");
      return static_cast<int>(summary.verdict.cause);
    }
    missed += summary.verdict.cause == Cause::none ? 0 : 1;
    if (summary.verdict.cause != Cause::none) last = summary.verdict;
  }
  if (missed < tries) {
    fmt::print("CLEAN: no invariant was violated (complete replays of the {}: {}){}\n",
               plan.is_scenario ? "scenario" : "plan", tries - missed,
               omitted == 0 ? ""
                            : fmt::format(", but {} of its {} faults were not replayed", omitted,
                                          faults.size()));
    return 0;
  }
  fmt::print("{}: {}\n", last.cause == Cause::infrastructure ? "INFRA" : "TRIGGER-MISSED",
             printable(last.words));
  return static_cast<int>(last.cause);
}

int check_folder(const std::string& folder, std::optional<check::Foreign> foreign) {
  Verdict verdict = judge_folder(folder, foreign);
  // Hashes, tables and the ends of nodes are in no history: a clean one does not acquit the run.
  if (const Verdict then = load_summary(folder + "/summary").verdict;
      then.cause >= Cause::write_lost_or_doubled && then.cause <= Cause::impossible_answer)
    add(verdict, {then.cause,
                  then.words + "\n(recorded during the run; the history alone does not show it)"});
  fmt::print("{}\n{}", in_a_word(verdict.cause), indented(verdict.words));
  return static_cast<int>(verdict.cause);
}

}  // namespace lockstep::chaos
