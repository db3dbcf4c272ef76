#include "chaos/run/options.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>

#include "base/bugs.h"
#include "chaos/nemesis/nemesis.h"

namespace lockstep::chaos {
namespace {

using Text = std::string_view;

Result<std::uint64_t> number(Text text) {
  std::uint64_t n = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
  if (error != std::errc() || end != text.data() + text.size() || text.empty())
    return fail(Errc::invalid, std::string(text) + " is no number");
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
    return fail(Errc::invalid, "--backend is namespaces, processes, agents or docker");
  swarm.backend = found->second;
  return {};
}

Status set_faults(SwarmOptions& swarm, Text value) {
  swarm.faults = list(value);
  swarm.null_run = value == "none";
  if (swarm.null_run) swarm.faults.clear();
  for (const std::string& each : swarm.faults)
    if (std::ranges::count(Nemesis::kinds(), each, &Nemesis::Kind::name) == 0)
      return fail(Errc::invalid, "no fault is called " + each + " (doctor lists them)");
  return {};
}

// A node refuses to start with any other, which would look like the bug that was asked for.
Status set_bug(Options& options, Text value) {
  if (!bug_from_name(value)) return fail(Errc::invalid, "unknown (lockstep-sim --list-bugs)");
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
      {"backend", [](Options& o, Text value) { return set_backend(o.swarm, value); }},
      {"faults", [](Options& o, Text value) { return set_faults(o.swarm, value); }},
      {"seed", number_into([](Options& o, std::uint64_t n) { o.swarm.seed = n; })},
      {"seconds",
       number_into([](Options& o, std::uint64_t n) { o.swarm.run_length = seconds(n); })},
      {"minutes",
       number_into([](Options& o, std::uint64_t n) { o.swarm.length = std::chrono::minutes(n); })},
      {"port", number_into([](Options& o, std::uint64_t n) {
         o.swarm.port = static_cast<std::uint16_t>(n);
       })},
      {"jobs", number_into([](Options& o, std::uint64_t n) { o.swarm.jobs = n; })},
      {"rate", number_into([](Options& o, std::uint64_t n) { o.swarm.rate = n; })},
      {"out", text_into([](Options& o) -> std::string& { return o.swarm.folder; })},
      {"lockstepd", text_into([](Options& o) -> std::string& { return o.swarm.program; })},
      {"bug", set_bug},
      {"nodes",
       [](Options& o, Text value) -> Status { return o.swarm.nodes = list(value), Status(); }},
  };
  static const std::map<Text, Setter> kAgent{
      {"port", number_into([](Options& o, std::uint64_t n) {
         o.agent.port = static_cast<std::uint16_t>(n);
       })},
      {"folder", text_into([](Options& o) -> std::string& { return o.agent.folder; })},
      {"disk-mib", number_into([](Options& o, std::uint64_t n) { o.agent.disk_bytes = n << 20; })},
      {"uid",
       number_into([](Options& o, std::uint64_t n) { o.agent.uid = static_cast<unsigned>(n); })},
      {"log", text_into([](Options& o) -> std::string& { return o.agent.log; })},
      {"messages",
       number_into([](Options& o, std::uint64_t n) { o.agent.touches_messages = n != 0; })},
  };
  static const std::map<Text, Setter> kReplay = [] {
    auto all = kSwarm;
    all.erase("faults");
    all.erase("jobs");
    all.emplace("tries", number_into([](Options& o, std::uint64_t n) { o.tries = n; }));
    return all;
  }();
  static const std::map<Text, Setter> kTable = [] {
    auto all = kSwarm;
    all.erase("minutes");
    all.erase("jobs");
    all.emplace("tries", kReplay.at("tries"));
    return all;
  }();
  static const std::map<Text, Setter> kNone;
  if (verb == Verb::agent) return kAgent;
  if (verb == Verb::replay) return kReplay;
  if (verb == Verb::table) return kTable;
  return verb == Verb::swarm || verb == Verb::heal ? kSwarm : kNone;
}

Status take(Options& options, Text argument) {
  const bool has_subject = options.verb == Verb::check || options.verb == Verb::replay;
  if (has_subject && !argument.starts_with("--") && options.subject.empty()) {
    options.subject = argument;
    return {};
  }
  const bool judges = options.verb == Verb::swarm || options.verb == Verb::check;
  if (judges && (argument == "--knossos" || argument == "--porcupine")) {
    options.swarm.foreign =
        argument == "--knossos" ? check::Foreign::knossos : check::Foreign::porcupine;
    return {};
  }
  const std::size_t equals = argument.find('=');
  const auto& known = setters(options.verb);
  const auto setter = argument.starts_with("--") && equals != Text::npos
                          ? known.find(argument.substr(2, equals - 2))
                          : known.end();
  if (setter == known.end())
    return fail(Errc::invalid, "unknown argument " + std::string(argument) + " (-h lists all)");
  const Status set = setter->second(options, argument.substr(equals + 1));
  if (!set) return fail(Errc::invalid, std::string(argument) + ": " + set.error().text);
  return {};
}

// A build has one whose clocks can be bent, and one that has bugs besides. Where only the usual one
// is, it is broken in all other ways.
std::string program_beside(const std::string& folder, bool with_bugs) {
  if (with_bugs) return folder + "/../chaos/with-bugs/lockstepd";
  const std::string bent = folder + "/../chaos/lockstepd";
  return std::filesystem::exists(bent) ? bent : folder + "/lockstepd";
}

}  // namespace

Result<Options> parse_options(const std::vector<Text>& arguments, const std::string& beside) {
  constexpr std::array<std::pair<Text, Verb>, 7> kVerbs{{{"swarm", Verb::swarm},
                                                         {"replay", Verb::replay},
                                                         {"table", Verb::table},
                                                         {"agent", Verb::agent},
                                                         {"check", Verb::check},
                                                         {"doctor", Verb::doctor},
                                                         {"heal", Verb::heal}}};
  Options options;
  if (arguments.empty()) return fail(Errc::invalid, "say what to do (-h tells)");
  if (arguments.front() == "-h" || arguments.front() == "--help") return options;
  const auto verb = std::ranges::find(kVerbs, arguments.front(), &std::pair<Text, Verb>::first);
  if (verb == kVerbs.end())
    return fail(Errc::invalid,
                "unknown verb " + std::string(arguments.front()) + " (-h lists all)");
  options.verb = verb->second;
  options.swarm.rootless = ::geteuid() != 0;
  if (options.verb == Verb::table) options.tries = 1;
  for (std::size_t i = 1; i < arguments.size(); ++i) {
    if (options.verb == Verb::agent && arguments[i] == "--") {
      options.agent.command.assign(arguments.begin() + static_cast<std::ptrdiff_t>(i) + 1,
                                   arguments.end());
      break;
    }
    if (arguments[i] == "-h" || arguments[i] == "--help") return Options();
    TRY(take(options, arguments[i]));
  }
  if (options.verb == Verb::agent && options.agent.command.empty())
    return fail(Errc::invalid, "agent: the node's command is missing, behind --");
  if (options.verb == Verb::check && options.subject.empty())
    return fail(Errc::invalid, "check: the run's folder is missing");
  if (options.verb == Verb::replay && options.subject.empty())
    return fail(Errc::invalid, "replay: the story's file is missing");
  if (options.swarm.jobs == 0 ||
      (options.swarm.jobs > 1 && options.swarm.backend != Backend::namespaces))
    return fail(Errc::invalid, "--jobs: one at least, and more only in namespaces");
  if (options.swarm.rate > 0 && options.swarm.rate < 2 * kRateMin)
    return fail(Errc::invalid, "--rate: " + std::to_string(2 * kRateMin) + " at least");
  // Of fewer, a lost disk is the end of the cluster, and no bug.
  if (options.swarm.nodes.size() < (options.verb == Verb::heal ? 1 : 3))
    return fail(Errc::invalid, "--nodes: too few; a cluster to be broken has three at least");
  if (options.tries == 0) return fail(Errc::invalid, "--tries: one at least");
  if (options.swarm.program.empty())
    options.swarm.program = program_beside(beside, !options.swarm.bug.empty());
  return options;
}

std::string usage() {
  return R"(lockstep-chaos: breaks real clusters while clients use them, and judges what the clients saw

lockstep-chaos swarm [--seed=N] [--minutes=N] [--seconds=N] [--faults=A,B] [--backend=B] ...
    runs of --seconds (15) from one seed after another for --minutes, or one run; ends at the first bug
    --backend     namespaces (default): three nodes in network namespaces of their own, nothing is left of them
                  processes: plain processes on the loopback interface, whose network is not touched; --port=N
                  is the first of three ports on 127.77.0.0/16
                  agents: nodes that somebody else started with `lockstep-chaos agent`, named by --nodes=n1,n2,n3
                  docker: any containers of nodes, named by --nodes=ID,ID,ID, whose port 4001 is published; they
                  are killed, stopped and paused by the `docker` command, and their network is not touched
    --jobs        so many runs at a time (1), where there is a processor for each or they mostly wait
    --rate        operations a second in each run, at most: leaves processors to more runs at a time
    --faults      only these (see doctor), or none: a control
    --lockstepd   the program (default: the one that was built with this one, whose clocks can be wrong)
    --bug         one of `lockstep-sim --list-bugs`, in a lockstepd that has them: target lockstepd-with-bugs
    --porcupine, --knossos   that judge is asked about each run as well; check takes these, too
    --out         folder for what a run leaves (chaos-out)
lockstep-chaos replay STORY [--tries=10] [--bug=...] ...
    tells a story of lockstep-sim (--write-story, --find-story) to real nodes, until it breaks a promise there, too
lockstep-chaos table [--faults=A,B] [--tries=1] [--seconds=N] ...
    each fault alone: how many reads at each level were stale meanwhile, as a table in Markdown
lockstep-chaos check FOLDER        judges the history of a run again
lockstep-chaos doctor              which faults this machine can have, and why not the others
lockstep-chaos heal [--nodes=...]  agents undo what they did
lockstep-chaos agent [--port=4003] [--folder=/lockstep/file] [--disk-mib=N] [--uid=N] [--log=FILE] [--messages=1] -- COMMAND...
    starts a node, obeys a swarm, and ends with the node

Exit codes: 0 nothing was found. 10 not linearizable, 11 a read level broke its promise, 12 a write was lost or
doubled, 13 replicas differ, 14 a node ended by itself, 15 no progress, 16 an impossible answer, 17 transactions
not strictly serializable. 75 this machine failed, not the nodes. 76 the run could not have shown anything. 2 wrong
usage.
)";
}

}  // namespace lockstep::chaos
