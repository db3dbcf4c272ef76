#include "chaos/run/options.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>

#include "base/bugs.h"
#include "base/flags/command_line.h"
#include "chaos/nemesis/nemesis.h"
#include "sim/plan/fault_names.h"

namespace lockstep::chaos {
namespace {

using Text = std::string_view;

Result<std::uint64_t> number(Text text) {
  std::uint64_t n = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
  if (error != std::errc() || end != text.data() + text.size() || text.empty())
    return fail(Errc::invalid, "expected a non-negative whole number");
  return n;
}

std::vector<std::string> list(Text text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::size_t comma = std::min(text.find(','), text.size());
    if (comma > 0) items.emplace_back(text.substr(0, comma));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return items;
}

Status set_backend(SwarmOptions& swarm, Text value) {
  constexpr std::array<std::pair<Text, Backend>, 4> kBackends{{{"namespaces", Backend::namespaces},
                                                               {"processes", Backend::processes},
                                                               {"agents", Backend::agents},
                                                               {"docker", Backend::docker}}};
  const auto found = std::ranges::find(kBackends, value, &std::pair<Text, Backend>::first);
  if (found == kBackends.end())
    return fail(Errc::invalid, "expected namespaces, processes, agents or docker");
  swarm.backend = found->second;
  return {};
}

Status set_faults(SwarmOptions& swarm, Text value) {
  swarm.faults = list(value);
  swarm.null_run = value == "none";
  if (swarm.null_run) swarm.faults.clear();
  for (std::string& each : swarm.faults) {
    each = std::string(sim::current_fault_name(each));
    if (std::ranges::count(Nemesis::kinds(), each, &Nemesis::Kind::name) == 0)
      return fail(Errc::invalid,
                  "unknown fault " + each + "; `lockstep-chaos doctor` lists the names");
  }
  return {};
}

// A node refuses to start with any other, which would look like the bug that was asked for.
Status set_bug(Options& options, Text value) {
  if (!bug_from_name(value))
    return fail(Errc::invalid, "unknown bug; `lockstep-sim --list-bugs` lists the names");
  options.swarm.bug = value;
  return {};
}

using Setter = std::function<Status(Options&, Text)>;

Setter text_into(std::function<std::string&(Options&)> member) {
  return [member = std::move(member)](Options& options, Text value) -> Status {
    member(options) = value;
    return {};
  };
}

template <class Take>
Setter number_into(Take take) {
  return [take](Options& options, Text value) -> Status {
    TRY_ASSIGN(const std::uint64_t n, number(value));
    take(options, n);
    return {};
  };
}

const std::map<Text, Setter>& setters(Verb verb) {
  static const std::map<Text, Setter> kSwarm{
      {"--backend", [](Options& o, Text value) { return set_backend(o.swarm, value); }},
      {"--faults", [](Options& o, Text value) { return set_faults(o.swarm, value); }},
      {"--seed", number_into([](Options& o, std::uint64_t n) { o.swarm.seed = n; })},
      {"--seconds",
       number_into([](Options& o, std::uint64_t n) { o.swarm.run_length = seconds(n); })},
      {"--minutes",
       number_into([](Options& o, std::uint64_t n) { o.swarm.length = std::chrono::minutes(n); })},
      {"--port", number_into([](Options& o, std::uint64_t n) {
         o.swarm.port = static_cast<std::uint16_t>(n);
       })},
      {"--jobs", number_into([](Options& o, std::uint64_t n) { o.swarm.jobs = n; })},
      {"--rate", number_into([](Options& o, std::uint64_t n) { o.swarm.rate = n; })},
      {"--out", text_into([](Options& o) -> std::string& { return o.swarm.folder; })},
      {"--lockstepd", text_into([](Options& o) -> std::string& { return o.swarm.program; })},
      {"--other-lockstepd",
       text_into([](Options& o) -> std::string& { return o.swarm.other_program; })},
      {"--bug", set_bug},
      {"--nodes",
       [](Options& o, Text value) -> Status { return o.swarm.nodes = list(value), Status(); }},
  };
  static const std::map<Text, Setter> kAgent{
      {"--port", number_into([](Options& o, std::uint64_t n) {
         o.agent.port = static_cast<std::uint16_t>(n);
       })},
      {"--data-dir", text_into([](Options& o) -> std::string& { return o.agent.folder; })},
      {"--folder", text_into([](Options& o) -> std::string& { return o.agent.folder; })},
      {"--disk-mib",
       number_into([](Options& o, std::uint64_t n) { o.agent.disk_bytes = n << 20; })},
      {"--uid",
       number_into([](Options& o, std::uint64_t n) { o.agent.uid = static_cast<unsigned>(n); })},
      {"--log", text_into([](Options& o) -> std::string& { return o.agent.log; })},
      {"--other-lockstepd",
       text_into([](Options& o) -> std::string& { return o.agent.other_program; })},
      {"--messages",
       number_into([](Options& o, std::uint64_t n) { o.agent.touches_messages = n != 0; })},
  };
  static const std::map<Text, Setter> kReplay = [] {
    auto all = kSwarm;
    all.erase("--faults");
    all.erase("--jobs");
    all.emplace("--tries", number_into([](Options& o, std::uint64_t n) { o.tries = n; }));
    return all;
  }();
  static const std::map<Text, Setter> kTable = [] {
    auto all = kSwarm;
    all.erase("--minutes");
    all.erase("--jobs");
    all.emplace("--tries", kReplay.at("--tries"));
    return all;
  }();
  static const std::map<Text, Setter> kDoctor{{"--lockstepd", kSwarm.at("--lockstepd")}};
  static const std::map<Text, Setter> kNone;
  if (verb == Verb::doctor) return kDoctor;
  if (verb == Verb::agent) return kAgent;
  if (verb == Verb::replay) return kReplay;
  if (verb == Verb::table) return kTable;
  return verb == Verb::swarm || verb == Verb::heal ? kSwarm : kNone;
}

Status take(Options& options, const Argument& argument) {
  const auto& [name, value] = argument;
  if (name.empty()) {
    if ((options.verb != Verb::check && options.verb != Verb::replay) || !options.subject.empty())
      return fail(Errc::invalid,
                  "unknown argument " + value + " for this command; see lockstep-chaos -h");
    options.subject = value;
  } else if (name == "--knossos" || name == "--porcupine") {
    options.swarm.foreign =
        name == "--knossos" ? check::Foreign::knossos : check::Foreign::porcupine;
  } else if (const Status set = setters(options.verb).at(name)(options, value); !set) {
    return fail(Errc::invalid, name + "=" + value + ": " + set.error().text);
  }
  return {};
}

// A build has one whose clocks can be bent, and one that has bugs besides. Where only the usual one
// is, it is broken in all other ways.
std::string program_beside(const std::string& folder, bool with_bugs) {
  if (with_bugs) return folder + "/../chaos/with-bugs/lockstepd";
  // In a build tree, and in an installation.
  for (const char* bent : {"/../chaos/lockstepd", "/../libexec/lockstep/chaos/lockstepd"})
    if (std::filesystem::exists(folder + bent)) return folder + bent;
  return folder + "/lockstepd";
}

}  // namespace

Result<Options> parse_options(const std::vector<Text>& arguments, const std::string& beside) {
  constexpr std::array<std::pair<Text, Verb>, 8> kVerbs{{{"run", Verb::swarm},
                                                         {"swarm", Verb::swarm},
                                                         {"replay", Verb::replay},
                                                         {"table", Verb::table},
                                                         {"agent", Verb::agent},
                                                         {"check", Verb::check},
                                                         {"doctor", Verb::doctor},
                                                         {"heal", Verb::heal}}};
  Options options;
  if (arguments.empty())
    return fail(Errc::invalid, "missing command, such as `run`; see lockstep-chaos -h");
  if (arguments.front() == "-h" || arguments.front() == "--help") return options;
  const auto verb = std::ranges::find(kVerbs, arguments.front(), &std::pair<Text, Verb>::first);
  if (verb == kVerbs.end())
    return fail(Errc::invalid,
                "unknown command " + std::string(arguments.front()) + "; see lockstep-chaos -h");
  options.verb = verb->second;
  options.swarm.rootless = ::geteuid() != 0;
  if (options.verb == Verb::table) options.tries = 1;
  const auto end =
      options.verb == Verb::agent ? std::ranges::find(arguments, "--") : arguments.end();
  if (end != arguments.end()) options.agent.command.assign(end + 1, arguments.end());
  std::vector<Text> with_value;
  for (const auto& [name, setter] : setters(options.verb)) with_value.push_back(name);
  std::vector<Text> switches;
  if (options.verb == Verb::swarm || options.verb == Verb::check)
    switches = {"--knossos", "--porcupine"};
  const auto given = split_command_line(std::vector<std::string>(arguments.begin() + 1, end),
                                        with_value, switches);
  if (!given) return fail(Errc::invalid, given.error().text + "; see lockstep-chaos -h");
  for (const Argument& argument : *given) {
    if (argument.name == "--help") return Options();
    TRY(take(options, argument));
  }
  if (options.verb == Verb::agent && options.agent.command.empty())
    return fail(Errc::invalid, "agent: give the node's command line after --");
  if (options.verb == Verb::check && options.subject.empty())
    return fail(Errc::invalid, "check: give the directory of a run, such as chaos-out/seed-1");
  if (options.verb == Verb::replay && options.subject.empty())
    return fail(Errc::invalid,
                "replay: give a plan or scenario file, as written by lockstep-sim --shrink or "
                "--write-scenario");
  if (options.swarm.jobs == 0 ||
      (options.swarm.jobs > 1 && options.swarm.backend != Backend::namespaces))
    return fail(Errc::invalid,
                "--jobs must be at least 1, and can exceed 1 only with --backend=namespaces");
  if (options.swarm.rate > 0 && options.swarm.rate < 2 * kRateMin)
    return fail(Errc::invalid, "--rate must be at least " + std::to_string(2 * kRateMin) +
                                   " operations per second");
  // Of fewer, a lost disk is the end of the cluster, and no bug.
  if (options.swarm.nodes.size() < (options.verb == Verb::heal ? 1 : 3))
    return fail(Errc::invalid, "--nodes must list at least three nodes (for heal, at least one)");
  if (options.tries == 0) return fail(Errc::invalid, "--tries must be at least 1");
  options.swarm.program_given = !options.swarm.program.empty();
  if (!options.swarm.program_given)
    options.swarm.program = program_beside(beside, !options.swarm.bug.empty());
  return options;
}

std::string usage() {
  std::string renamed;
  for (const Nemesis::Kind& kind : Nemesis::kinds()) {
    const sim::FaultNames names = sim::fault_names(kind.name);
    if (names.chaos.empty()) continue;
    renamed += fmt::format("  {:<20}{}{}{}\n", names.name, names.chaos,
                           names.alias.empty() ? "" : ", ", names.alias);
  }
  return R"(lockstep-chaos injects faults into a real cluster under load and checks the clients' history.

Usage:
  lockstep-chaos run [FLAGS]              run with random faults; stops at the first bug (alias: swarm)
  lockstep-chaos replay FILE [FLAGS]      replay a plan or scenario from lockstep-sim until it violates an invariant
  lockstep-chaos table [FLAGS]            run each fault alone; print stale reads by read level as Markdown
  lockstep-chaos check DIRECTORY          check the history of an earlier run again
  lockstep-chaos doctor [--lockstepd=F]   list the faults, and what the unavailable ones need
  lockstep-chaos heal [--nodes=A,B,C]     undo all faults on running agents (run it inside their network)
  lockstep-chaos agent [FLAGS] -- COMMAND...   start a node and inject faults into it on request
  lockstep-chaos -h | --help              print this text
  lockstep-chaos --version                print the version and commit

Flags of run, replay and table:
  --backend=B     where the nodes run:
                    namespaces  in temporary network namespaces (default)
                    processes   on loopback addresses in 127.77.0.0/16; no network or disk faults
                    agents      existing nodes that were started with `lockstep-chaos agent`
                    docker      existing containers that publish port 4001; no network or disk faults
                  agents and docker DESTROY DATA: they overwrite the tables bank, counter, kv, kvlog, la,
                  lb and noise, create queued, and leave all of them behind. agents also wipes disks.
  --nodes=A,B,C   host names for agents (default n1,n2,n3), or container IDs for docker
  --port=N        first of three ports for processes (default 15001)
  --seed=N        seed of the first run; each further run uses the next (default 1)
  --seconds=N     length of each run (default 15)
  --minutes=N     run only: keep starting runs for this long (default: one run)
  --jobs=N        run only: concurrent runs, with namespaces (default 1)
  --tries=N       replay: maximum attempts (default 10); table: runs per fault (default 1)
  --rate=N        limit each run to N operations per second, at least 100 (default: no limit)
  --faults=A,B    run, table: inject only these faults; none gives a control run (default: all available)
  --lockstepd=F   server binary (default: the chaos build, with hooks for clock and sync faults)
  --other-lockstepd=F   a second server binary, which the fault swap_binary swaps in and out
  --bug=NAME      enable an injected bug from `lockstep-sim --list-bugs`; needs the target lockstepd-with-bugs
  --porcupine, --knossos   run, check: also use this external checker
  --out=DIR       directory for each run's report.html, history and logs (default chaos-out)

Flags of agent:
  --port=N        port for commands, which are not authenticated (default 4003)
  --data-dir=DIR  directory that holds the node's data/ (default /lockstep/file; alias: --folder)
  --disk-mib=N    mount a temporary disk of this size there, to allow disk faults
  --uid=N         run the node as this user
  --log=FILE      write the node's log to this file
  --messages=1    route the node's Raft messages through a proxy, to allow message faults
  --other-lockstepd=F   a second server binary, to allow the fault swap_binary

Faults have the names that lockstep-sim uses (left). Hyphens may replace underscores, and the
names of earlier releases (right) are accepted too:
)" + renamed +
         R"(
Exit codes:
  0   no violation found              14  a node exited unexpectedly, or failed to exit
  2   usage error                     15  no progress after all faults were healed
  10  not linearizable                16  invalid response
  11  read level violated             17  transactions not strictly serializable
  12  write lost or applied twice     75  INFRA: the test environment failed
  13  replicas differ                 76  INCONCLUSIVE: no fault had an effect, or a check did not finish
)";
}

}  // namespace lockstep::chaos
