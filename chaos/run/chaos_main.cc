// lockstep-chaos: breaks real clusters and judges what their clients saw (docs/testing/chaos.md).
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <exception>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "base/version.h"
#include "chaos/cluster/cluster.h"
#include "chaos/run/doctor.h"
#include "chaos/run/options.h"
#include "chaos/util/text.h"
#include "sim/plan/scenario.h"

namespace {

using namespace lockstep::chaos;

int complain(const std::string& text, int code) {
  std::fprintf(stderr, "lockstep-chaos: %s\n", printable(text).c_str());
  return code;
}

int heal(const SwarmOptions& options) {
  const auto cluster =
      find_agents({.program = {}, .flags = {}, .folder = {}, .names = options.nodes});
  if (!cluster) return complain(cluster.error().text, static_cast<int>(Cause::infrastructure));
  int code = 0;
  for (std::size_t i = 0; i < (*cluster)->places().size(); ++i) {
    const auto healed = (*cluster)->ask(i, "heal");
    if (!healed) code = complain(healed.error().text, static_cast<int>(Cause::infrastructure));
    if (healed) std::printf("%s: healed\n", printable(options.nodes[i]).c_str());
  }
  return code;
}

int replay(SwarmOptions options, const std::string& file, std::uint64_t tries) {
  const std::ifstream input(file);
  if (!input) return complain("cannot open " + file + ": " + std::strerror(errno), 2);
  std::ostringstream text;
  text << input.rdbuf();
  if (!text) return complain(file + " is empty or is not a file", 2);
  auto plan = lockstep::sim::parse_plan_or_scenario(text.view());
  if (!plan) return complain(file + ": " + plan.error().text, 2);
  if (!plan->bug.empty() && options.bug.empty())
    std::printf("The plan was written with an injected bug. To enable it, add --bug=%s\n",
                printable(plan->bug).c_str());
  options.plan = std::move(*plan);
  options.plan_file = file;
  return run_replay(options, tries);
}

bool starts_nodes(const Options& options) {
  const Backend backend = options.swarm.backend;
  return (options.verb == Verb::swarm || options.verb == Verb::replay ||
          options.verb == Verb::table) &&
         (backend == Backend::namespaces || backend == Backend::processes);
}

int run(const std::vector<std::string_view>& arguments) {
  const auto self = std::filesystem::read_symlink("/proc/self/exe");
  const auto options = parse_options(arguments, self.parent_path());
  if (!options) return complain(options.error().text, 2);
  // Or a cluster that never was would be blamed for making no progress.
  if (starts_nodes(*options) && ::access(options->swarm.program.c_str(), X_OK) != 0)
    return complain(
        "cannot execute " + options->swarm.program +
            (options->swarm.bug.empty() ? "; build lockstepd, or give its path with --lockstepd"
                                        : "; --bug needs the build target lockstepd-with-bugs"),
        2);
  for (const std::string& other : {options->swarm.other_program, options->agent.other_program})
    if (!other.empty() && ::access(other.c_str(), X_OK) != 0)
      return complain("--other-lockstepd: cannot execute " + other, 2);
  switch (options->verb) {
    case Verb::help:
      std::fputs(usage().c_str(), stdout);
      return 0;
    case Verb::swarm:
      return run_swarm(options->swarm);
    case Verb::replay:
      return replay(options->swarm, options->subject, options->tries);
    case Verb::table:
      return run_table(options->swarm, options->tries);
    case Verb::agent:
      return run_agent(options->agent);
    case Verb::check:
      return check_folder(options->subject, options->swarm.foreign);
    case Verb::doctor:
      return run_doctor(options->swarm.program);
    case Verb::heal:
      return heal(options->swarm);
  }
  return 2;
}

}  // namespace

int main(int argc, char** argv) {
  if (lockstep::asks_for_version(argc, argv)) {
    std::fputs(lockstep::version_text("lockstep-chaos").c_str(), stdout);
    return 0;
  }
  try {
    return run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    return complain(error.what(), static_cast<int>(Cause::infrastructure));
  }
}
