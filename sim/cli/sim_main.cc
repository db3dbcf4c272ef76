// lockstep-sim: runs seeds of the simulated world and says whether any promise was broken.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/check.h"
#include "base/version.h"
#include "sim/apptest/serve/commands.h"
#include "sim/cli/merge_command.h"
#include "sim/cli/options.h"
#include "sim/cli/plan_commands.h"
#include "sim/cli/scenario_search.h"
#include "sim/cli/sweep_command.h"
#include "sim/plan/scenario.h"
#include "sim/report/failure_report.h"
#include "sim/run/plan_settings.h"
#include "sim/run/player.h"
#include "sim/run/user_workload.h"

namespace {

using namespace lockstep;

void list_bugs() {
  for (const Bug bug : all_bugs()) {
    fmt::print("{:28} {}\n", bug_name(bug), bug_story(bug));
  }
}

int run(const sim::SimOptions& options) {
  if (options.bug != Bug::none) switch_bug_on(options.bug);
  const auto status = options.shrink      ? sim::run_shrink_command(options)
                      : options.causality ? sim::run_causality_command(options)
                                          : sim::run_sweep_command(options);
  if (!status) fmt::print(stderr, "lockstep-sim: {}\n", status.error().text);
  return status.value_or(2);
}

int write_scenario(const sim::SimOptions& options) {
  if (options.bug != Bug::none) switch_bug_on(options.bug);
  const auto found = sim::find_scenario(options);
  if (!found) {
    fmt::print("no seed violated an invariant, so no scenario was written\n");
    return 0;
  }
  const auto& [scenario, failures, run] = *found;
  const std::string json = sim::scenario_json(scenario);
  fmt::print("{}\nits scenario violates an invariant in {} of {} trial runs:\n{}",
             sim::violation_headline(run), failures, sim::kScenarioTrials, json);
  if (failures == 0)
    fmt::print(
        "this scenario is unlikely to fail on real nodes: the violation depends on timing or on "
        "faults that a scenario cannot express, or clients cannot observe it. Try another seed.\n");
  else if (std::ranges::none_of(scenario.steps, sim::is_fault, &sim::PlanStep::verb))
    fmt::print("the violation occurs without any fault\n");
  std::ofstream file(options.found_story_file);
  file << json;
  file.close();
  if (file) return 1;
  fmt::print(stderr, "lockstep-sim: cannot write {}: {}\n", options.found_story_file,
             std::strerror(errno));
  return 2;
}

template <class Parsed>
Result<Parsed> parse_file(const std::string& path, Result<Parsed> (*parse)(std::string_view)) {
  std::ostringstream text;
  errno = 0;
  text << std::ifstream(path).rdbuf();
  if (text || errno == 0) return parse(text.str());
  return fail(Errc::io, std::string("cannot read the file: ") + std::strerror(errno));
}

int read_and_run_scenario(sim::SimOptions options) {
  const auto scenario = parse_file(options.story_file, sim::parse_scenario);
  if (!scenario) {
    fmt::print(stderr, "lockstep-sim: {}: {}\n", options.story_file, scenario.error().text);
    return 2;
  }
  options.run_instead = [&scenario](std::uint64_t seed, const sim::RunOptions& run) {
    return sim::run_scenario(*scenario, seed, run);
  };
  return run(options);
}

// Foreign judges read files; where nobody wants to keep them, their folder is gone afterwards.
int run_with_folder(sim::SimOptions options) {
  if (!options.foreign || !options.histories.empty()) return run(options);
  std::string name = std::filesystem::temp_directory_path() / "lockstep-sim.XXXXXX";
  CHECK(::mkdtemp(name.data()) != nullptr);
  options.histories = name;
  const int status = run(options);
  std::error_code problem;
  std::filesystem::remove_all(name, problem);
  return status;
}

Result<sim::Plan> read_plan(const sim::SimOptions& options) {
  TRY_ASSIGN(sim::Plan plan, parse_file(options.replay_file, sim::parse_plan_or_scenario));
  TRY(sim::plan_swarm(plan));
  if (options.workload) TRY(options.workload->check_plan(plan));
  for (const sim::PlanStep& step : plan.steps)
    if (!options.workload && sim::is_operation(step.verb) && !step.name.empty())
      return fail(Errc::invalid, fmt::format("line {}: this transaction comes from a workload "
                                             "file; add --workload FILE",
                                             step.line));
  return plan;
}

int read_and_replay(sim::SimOptions options) {
  auto plan = read_plan(options);
  if (!plan) {
    fmt::print(stderr, "lockstep-sim: {}: {}\n", options.replay_file, plan.error().text);
    return 2;
  }
  sim::use_plan(options, std::move(*plan), options.replay_file);
  return run_with_folder(std::move(options));
}

int read_and_run_workload(sim::SimOptions options) {
  const Status loaded = sim::use_workload_file(options);
  if (loaded) return options.replay_file.empty() ? run(options) : read_and_replay(options);
  fmt::print(stderr, "lockstep-sim: {}\n", loaded.error().text);
  return 2;
}

}  // namespace

int main(int argc, char** argv) {
  if (lockstep::asks_for_version(argc, argv)) {
    std::fputs(lockstep::version_text("lockstep-sim").c_str(), stdout);
    return 0;
  }
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (sim::is_app_command(arguments)) return sim::run_app_command(arguments);
  if (!arguments.empty() && arguments.front() == "merge")
    return sim::run_merge_command({arguments.begin() + 1, arguments.end()});
  const auto options = sim::parse_sim_options(arguments);
  if (!options) {
    fmt::print(stderr, "lockstep-sim: {}\nRun lockstep-sim --help for usage.\n",
               options.error().text);
    return 2;
  }
  if (options->help) {
    fmt::print("{}", sim::sim_usage());
    return 0;
  }
  if (options->list_bugs) {
    list_bugs();
    return 0;
  }
  if (!options->found_story_file.empty()) return write_scenario(*options);
  if (!options->story_file.empty()) return read_and_run_scenario(*options);
  if (!options->workload_file.empty()) return read_and_run_workload(*options);
  if (!options->replay_file.empty()) return read_and_replay(*options);
  return run_with_folder(*options);
}
