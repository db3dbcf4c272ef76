#include "chaos/run/run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <thread>

#include "chaos/nemesis/log_fragments.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/plan/plan_player.h"
#include "chaos/report/report.h"
#include "chaos/report/role_watch.h"
#include "chaos/run/interactive_runs.h"
#include "chaos/util/text.h"
#include "chaos/workload/finale.h"
#include "sim/check/history_parse.h"

namespace lockstep::chaos {
namespace {

constexpr Duration kFormingBound = seconds(60);
constexpr Duration kCalm = seconds(1);
constexpr Duration kBeforeReplay = milliseconds(200);
constexpr int kCalmTries = 30;
constexpr Duration kRateWindow = milliseconds(250);
// Every operation of a null run must have an answer; that it comes late is no fault of the judges.
constexpr Duration kNullTimeout = seconds(10);
constexpr std::uint64_t kDiskBytes = 256u << 20;

Verdict trouble(const std::string& words) {
  return {Cause::infrastructure, words};
}

// A cluster that this machine failed to heal owes no progress.
void add_unless_excused(Verdict& verdict, Verdict other) {
  if (verdict.cause != Cause::infrastructure || other.cause != Cause::no_progress)
    add(verdict, std::move(other));
}

// Small limits bring snapshots and images into every run.
std::vector<std::string> draw_flags(Rng rng) {
  std::vector<std::string> flags;
  if (rng.chance(2, 3)) {
    flags = {fmt::format("-raft-snap={}", rng.between(50, 2000)),
             fmt::format("-raft-snap-wal-size={}", rng.between(1, 64) * 65536),
             fmt::format("-raft-snap-int={}ms", rng.between(200, 3000))};
  }
  return flags;
}

// In half of the runs: the kernel's own ways with a broken network are to be seen as well.
bool wants_messages(const SwarmOptions& options, std::uint64_t seed) {
  if (options.plan)
    return std::ranges::any_of(map_faults(*options.plan, {.nodes = cluster_size(options)}),
                               [](const MappedFault& each) {
                                 return each.trigger.kind == RealTrigger::Kind::message ||
                                        sim::is_message_fault(each.step->verb);
                               });
  if (options.faults.empty()) return !options.null_run && Rng(seed).derive("proxy").chance(1, 2);
  return std::ranges::any_of(Nemesis::kinds(), [&options](const Nemesis::Kind& kind) {
    return kind.needs == "messages" && std::ranges::count(options.faults, kind.name) > 0;
  });
}

// Such nodes keep their logs, and may keep damage, from earlier runs.
bool reuses_nodes(const SwarmOptions& options) {
  return options.backend == Backend::agents || options.backend == Backend::docker;
}

Result<std::unique_ptr<Cluster>> raise(const SwarmOptions& options, std::uint64_t seed,
                                       const std::string& folder) {
  ClusterOptions cluster{.nodes = options.plan ? cluster_size(options) : ClusterOptions().nodes,
                         .program = options.program,
                         .other_program = options.other_program,
                         .flags = draw_flags(Rng(seed).derive("flags")),
                         .folder = folder,
                         .disk_bytes = kDiskBytes,
                         .rootless = options.rootless,
                         .proxied = wants_messages(options, seed),
                         .first_port = options.port,
                         .names = options.nodes};
  if (const auto limit = idle_limit_for(options, seed))
    cluster.flags.push_back(
        fmt::format("-transaction-idle-timeout={}ms", *limit / milliseconds(1)));
  switch (options.backend) {
    case Backend::processes:
      return raise_processes(cluster);
    case Backend::agents:
      return find_agents(cluster);
    case Backend::docker:
      return find_containers(cluster);
    case Backend::namespaces:
      break;
  }
  return raise_in_namespaces(cluster);
}

// Where a node opened its storage anew within one process, its reads may go back once: nobody says
// when, so their order is not judged.
void forget_order_after_reopening(Cluster& cluster, check::History& history) {
  for (std::size_t i = 0; i < cluster.places().size(); ++i) {
    const auto images = cluster.ask(i, std::string("said ") + kLogReopened);
    const auto repairs = cluster.ask(i, std::string("said ") + kLogCorruption);
    if (images && repairs && *images == "0" && *repairs == "0") continue;
    for (check::Operation& each : history.operations)
      if (each.node == cluster.places()[i].name) each.node.clear();
  }
}

// A node that has lost data gets it from the others, which hides a missing sync from the clients.
// So such a loss needs a fault that explains it. Kills and power losses do not.
Verdict find_needless_repair(Cluster& cluster, const Journal& journal) {
  for (const char* const fault : {"corrupt", "corrupt_file", "restore_disk", "lose_disk",
                                  "fail_syncs", "fail_writes", "read_only_disk", "swap_binary"})
    if (journal.counts().contains(fault)) return {};
  for (std::size_t i = 0; i < cluster.places().size(); ++i) {
    for (const std::string text : {kLogCorruption, kLogRegression}) {
      const auto count = cluster.ask(i, "said " + text);
      if (!count || *count == "0") continue;
      return {Cause::write_lost_or_doubled,
              fmt::format("repair without a fault\n{} has logged \"{}\", but no fault of this run "
                          "damages synced data; see that node's log",
                          cluster.places()[i].name, text.substr(text.rfind('|') + 1))};
    }
  }
  return {};
}

void keep_data(Cluster& cluster, const std::string& folder) {
  for (std::size_t i = 0; i < cluster.places().size(); ++i)
    (void)cluster.ask(i, "keep " + folder + "/" + cluster.places()[i].name + ".data");
}

class Run {
 public:
  Run(const SwarmOptions& options, std::uint64_t seed, const std::string& folder, Cluster& cluster)
      : options_(options),
        seed_(seed),
        folder_(folder),
        cluster_(cluster),
        workload_(cluster.places(),
                  {.seed = seed,
                   .rate = options.rate,
                   .timeout = options.null_run ? kNullTimeout : Workload::Options().timeout,
                   .used_before = reuses_nodes(options),
                   .disks_fill = true,
                   .idle_limit = idle_limit_for(options, seed),
                   .disconnects = !options.null_run,
                   .concurrent_transactions = uses_concurrent_transactions(options, seed)}),
        journal_(folder + "/faults.jsonl", workload_.began()),
        nemesis_(cluster, workload_, journal_, {.seed = seed, .only = options.faults}) {}

  void play(Summary& summary) {
    Verdict& verdict = summary.verdict;
    if (const Status ready = nemesis_.prepare(); !ready) {
      verdict = trouble(ready.error().text);
      return;
    }
    if (!workload_.set_up(kFormingBound)) {
      verdict = nemesis_.heal();  // It tells of a node that has exited.
      add(verdict, {Cause::no_progress,
                    "no progress\nthe cluster accepted no write within 60 s of starting; see the "
                    "node logs"});
      return;
    }
    std::vector<Place> places = cluster_.places();
    if (cluster_.spare() != nullptr) places.push_back(*cluster_.spare());
    RoleWatch roles(std::move(places), workload_.began());
    const auto began = std::chrono::steady_clock::now();
    workload_.start();
    break_it(summary);
    summary.used = std::chrono::steady_clock::now() - began;
    workload_.stop();
    add(verdict, nemesis_.heal());
    if (const auto wrong = workload_.impossible())
      add(verdict, {Cause::impossible_answer, "invalid response\n" + *wrong});
    add_unless_excused(verdict, see_progress(cluster_.places(), workload_));
    add_unless_excused(verdict, compare_replicas(cluster_.places()));
    const std::vector<sim::TraceEvent> role_changes = roles.stop();
    judge_record(summary);
    if (!reuses_nodes(options_)) add(verdict, find_needless_repair(cluster_, journal_));
    summary.faults = journal_.counts();
    if (has_faults() && verdict.cause == Cause::none && journal_.sum().effective == 0)
      verdict = {Cause::inconclusive,
                 "no fault had an observable effect; try a larger --seconds or other --faults"};
    if (options_.null_run && summary.unknown > 0)
      add(verdict, trouble(fmt::format("{} operations got no response in a control run without "
                                       "faults; the machine may be overloaded",
                                       summary.unknown)));
    if (is_bug(verdict.cause)) keep_data(cluster_, folder_);
    std::ofstream(folder_ + "/report.html")
        << render_report({.title = fmt::format("seed {}", seed_),
                          .command = replay_command(options_, seed_),
                          .verdict = verdict,
                          .places = cluster_.places(),
                          .roles = role_changes,
                          .faults = journal_.entries(),
                          .calls = workload_.calls(),
                          .history = seen_,
                          .lanes = workload_.lanes(),
                          .healed = healed_,
                          .noticed = noticed_});
  }

 private:
  [[nodiscard]] bool has_faults() const {
    if (options_.plan)
      return std::ranges::any_of(options_.plan->steps, sim::is_fault, &sim::PlanStep::verb);
    return !options_.null_run;
  }

  Verdict replay(Summary& summary) {
    PlanPlayer player(*options_.plan, cluster_, nemesis_, workload_, journal_);
    summary.limitations = player.limitations();
    return player.play();
  }

  // Takes the verdict of the nemesis, which has just healed the last fault.
  void end_faults(Verdict& verdict, Verdict of_nemesis) {
    healed_ = std::chrono::steady_clock::now() - workload_.began();
    if (is_bug(of_nemesis.cause)) noticed_ = healed_;
    add(verdict, std::move(of_nemesis));
  }

  void break_it(Summary& summary) {
    if (options_.plan) {
      std::this_thread::sleep_for(kBeforeReplay);
      end_faults(summary.verdict, replay(summary));
      std::this_thread::sleep_for(kCalm);
      return;
    }
    // A machine that is busy for a moment is not one that has failed.
    for (int i = 0; i < kCalmTries && summary.rate_before < kRateMin; ++i)
      summary.rate_before = rate_over(kCalm);
    if (summary.rate_before < kRateMin)
      add(summary.verdict,
          trouble(fmt::format("only {} operations/s succeeded before the first fault, but {} are "
                              "needed; the machine may be overloaded",
                              summary.rate_before, kRateMin)));
    const Duration broken = std::max(options_.run_length - 2 * kCalm, kCalm);
    const std::uint64_t before = workload_.answered();
    const Deadline began = std::chrono::steady_clock::now();
    const Deadline end = began + broken;
    if (options_.null_run) {
      std::this_thread::sleep_until(end);
    } else {
      end_faults(summary.verdict, nemesis_.run(end));
    }
    const Deadline whole = std::chrono::steady_clock::now();
    summary.rate_during = (workload_.answered() - before) * seconds(1) / (whole - began);
    if (!journal_.entries().empty()) summary.recovery = await_rate(summary.rate_before / 2);
    std::this_thread::sleep_until(whole + kCalm);
  }

  // Successes a second, from now on for so long.
  std::uint64_t rate_over(Duration time) const {
    const auto began = std::chrono::steady_clock::now();
    const std::uint64_t before = workload_.answered();
    std::this_thread::sleep_for(time);
    return (workload_.answered() - before) * seconds(1) /
           (std::chrono::steady_clock::now() - began);
  }

  // How long it took since the last fault was healed, with the window that shows it.
  Duration await_rate(std::uint64_t rate) const {
    const Deadline healed = workload_.began() + journal_.entries().back().at;
    while (rate_over(kRateWindow) < rate &&
           std::chrono::steady_clock::now() < healed + kRecoveryPatience) {
    }
    return std::chrono::steady_clock::now() - healed;
  }

  void judge_record(Summary& summary) {
    sim::Record& record = workload_.record();
    const Verdict audited = audit_tables(cluster_.places(), record);
    add_unless_excused(summary.verdict, audited);
    std::int64_t last = 0;
    for (check::Operation& each : record.history.operations) {
      last = std::max(last, each.returned == check::kOpen ? each.called : each.returned);
      each.index.reset();  // The trigger counts otherwise than the Raft log.
    }
    seen_ = record.history;
    // Without the order of writes, all that are unknown would be taken for never done.
    if (audited.cause != Cause::no_progress) settle(record.history, last + 1);
    forget_order_after_reopening(cluster_, record.history);
    std::ofstream(folder_ + "/history.jsonl") << check::to_jsonl(record.history);
    std::ofstream(folder_ + "/transactions.edn") << check::to_edn(record.lists);
    add(summary.verdict, judge(record.history, &summary.staleness));
    add(summary.verdict, judge(record.lists));
    summary.operations = record.operations();
    for (const auto& count : record.counts) summary.unknown += count.unknown;
  }

  const SwarmOptions& options_;
  const std::uint64_t seed_;
  const std::string& folder_;
  Cluster& cluster_;
  Workload workload_;
  Journal journal_;
  Nemesis nemesis_;
  check::History seen_;  // as clients saw it, with what they never knew
  Duration healed_{};
  std::optional<Duration> noticed_;
};

constexpr std::array<const char*, 4> kLevels{"none", "weak", "linearizable", "strong"};

}  // namespace

std::string replay_command(const SwarmOptions& options, std::uint64_t seed) {
  std::string command =
      !options.plan_file.empty()
          ? fmt::format("lockstep-chaos replay {} --seed={}", shell_quoted(options.plan_file), seed)
          : fmt::format("lockstep-chaos run --seed={} --seconds={}", seed,
                        options.run_length / seconds(1));
  const std::string nodes = shell_quoted(fmt::format("{}", fmt::join(options.nodes, ",")));
  if (options.backend == Backend::processes)
    command += fmt::format(" --backend=processes --port={}", options.port);
  if (options.backend == Backend::agents) command += " --backend=agents --nodes=" + nodes;
  if (options.backend == Backend::docker) command += " --backend=docker --nodes=" + nodes;
  if (options.rate > 0) command += fmt::format(" --rate={}", options.rate);
  if (options.null_run) {
    command += " --faults=none";
  } else if (!options.faults.empty()) {
    command += fmt::format(" --faults={}", fmt::join(options.faults, ","));
  }
  if (!options.bug.empty()) command += " --bug=" + options.bug;
  if (options.program_given) command += " --lockstepd=" + shell_quoted(options.program);
  if (!options.other_program.empty())
    command += " --other-lockstepd=" + shell_quoted(options.other_program);
  if (options.foreign)
    command += *options.foreign == check::Foreign::knossos ? " --knossos" : " --porcupine";
  return command;
}

Summary run_once(const SwarmOptions& options, std::uint64_t seed, const std::string& folder) {
  Summary summary;
  auto cluster = raise(options, seed, folder);
  if (cluster) {
    Run(options, seed, folder, **cluster).play(summary);
  } else {
    summary.verdict = trouble(cluster.error().text);
  }
  save(summary, folder + "/summary");
  return summary;
}

void save(const Summary& summary, const std::string& path) {
  std::ofstream file(path);
  for (const auto& [name, count] : summary.faults)
    file << fmt::format("fault {} {} {}\n", name, count.asked, count.effective);
  for (std::size_t i = 0; i < kLevels.size(); ++i)
    file << fmt::format("level {} {} {}\n", i, summary.staleness.reads[i],
                        summary.staleness.stale[i]);
  file << fmt::format("operations {} {}\n", summary.operations, summary.unknown);
  file << fmt::format("rate {} {}\n", summary.rate_before, summary.rate_during);
  file << fmt::format("times {} {}\n", summary.used.count(), summary.recovery.count());
  for (const std::string& line : summary.limitations) file << "limitation " << line << "\n";
  file << fmt::format("verdict {}\n{}", static_cast<int>(summary.verdict.cause),
                      summary.verdict.words);
}

Summary load_summary(const std::string& path) {
  std::ifstream file(path);
  Summary summary;
  summary.verdict = trouble("the run stopped without writing a verdict");
  std::string line;
  while (std::getline(file, line)) {
    std::istringstream words(line);
    std::string what;
    words >> what;
    if (what == "fault") {
      std::string name;
      words >> name;
      words >> summary.faults[name].asked >> summary.faults[name].effective;
    } else if (what == "level") {
      std::size_t level = 0;
      words >> level;
      words >> summary.staleness.reads.at(level) >> summary.staleness.stale.at(level);
    } else if (what == "operations") {
      words >> summary.operations >> summary.unknown;
    } else if (what == "rate") {
      words >> summary.rate_before >> summary.rate_during;
    } else if (what == "times") {
      for (Duration* each : {&summary.used, &summary.recovery}) {
        Duration::rep count = 0;
        words >> count;
        *each = Duration(count);
      }
    } else if (what == "limitation") {
      summary.limitations.push_back(line.substr(what.size() + 1));
    } else if (what == "verdict") {
      int cause = 0;
      words >> cause;
      std::ostringstream rest;
      rest << file.rdbuf();
      summary.verdict = {static_cast<Cause>(cause), rest.str()};
    }
  }
  return summary;
}

}  // namespace lockstep::chaos
