// lockstep-sim: runs seeds of the simulated world and says whether any promise was broken.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/check.h"
#include "base/version.h"
#include "sim/run/histories.h"
#include "sim/run/options.h"
#include "sim/run/report.h"
#include "sim/run/story_search.h"
#include "sim/run/sweep.h"

namespace {

using namespace lockstep;

void list_bugs() {
  for (const Bug bug : all_bugs()) {
    fmt::print("{:28} {}\n", bug_name(bug), bug_story(bug));
  }
}

int run(const sim::SimOptions& options) {
  if (options.bug != Bug::none) switch_bug_on(options.bug);
  const bool shows_progress = !options.single && sim::has_terminal();
  sim::SweepReport sum;
  sum.tries_all = options.hours == 0;
  sim::run_sweep(options, [&](const sim::SeedReport& report) {
    sum.add(report);
    if (options.single) fmt::print("{}", sim::describe(report));
    if (!options.single && report.violation) {
      fmt::print("{}{}", shows_progress ? "\r" : "", sim::describe_briefly(report));
      std::fflush(stdout);
    }
    if (shows_progress && sum.seeds % 10 == 0) {
      fmt::print("\r{} of {} seeds, {} failed", sum.seeds,
                 options.last_seed - options.first_seed + 1, sum.violated.size());
      std::fflush(stdout);
    }
    // With a bug switched on, one finding is what was asked for.
    return options.bug == Bug::none || !report.violation;
  });
  if (shows_progress) fmt::print("\r");
  if (!options.single) fmt::print("{}", sim::describe(sum));
  const int opinion = options.foreign ? sim::ask_about_histories(options) : 0;
  if (sum.first_violated) {
    fmt::print("{}", sim::describe_violation(*sum.first_violated, options));
    return 1;
  }
  if (opinion != 0) return opinion;
  return options.bug == Bug::none && !sum.missing().empty() ? 1 : 0;
}

// What a story has shown. A sweep's table of what was tried says nothing of it.
int tell(const sim::SimOptions& options) {
  if (options.bug != Bug::none) switch_bug_on(options.bug);
  std::uint64_t worlds = 0;
  std::uint64_t broken = 0;
  std::uint64_t missed = 0;
  std::optional<sim::SeedReport> first;
  sim::run_sweep(options, [&](const sim::SeedReport& report) {
    ++worlds;
    missed += report.swarm.empty() ? 0 : 1;
    if (options.single) fmt::print("{}", sim::describe(report));
    if (!report.violation) return true;
    ++broken;
    if (!first || report.seed < first->seed) first = report;
    return true;
  });
  fmt::print("the scenario violated an invariant in {} of {} runs\n", broken, worlds);
  if (missed > 0)
    fmt::print("in {} runs a step was not triggered; run one seed with --seed to see which step\n",
               missed);
  if (first) fmt::print("{}", sim::describe_violation(*first, options));
  return first ? 1 : 0;
}

int seek_story(const sim::SimOptions& options) {
  if (options.bug != Bug::none) switch_bug_on(options.bug);
  const auto found = sim::find_story(options);
  if (!found) {
    fmt::print(stderr, "lockstep-sim: {}\n", found.error().text);
    return 2;
  }
  if (!*found) {
    fmt::print("no seed violated an invariant, so no scenario was written\n");
    return 0;
  }
  const auto& [tried, run] = **found;
  fmt::print("{}its scenario violates an invariant in {} of {} trial runs:\n{}",
             sim::describe_briefly(run), tried.broken, sim::kStoryWorlds,
             sim::to_json(tried.story));
  if (tried.broken == 0)
    fmt::print(
        "this scenario is unlikely to fail on real nodes: the violation depends on timing or on "
        "faults that a scenario cannot express, or clients cannot observe it. Try another seed.\n");
  else if (std::ranges::all_of(tried.story.steps, sim::is_cure, &sim::StoryStep::deed))
    fmt::print("the violation occurs without any fault\n");
  std::ofstream file(options.found_story_file);
  file << sim::to_json(tried.story);
  file.close();
  if (file) return 1;
  fmt::print(stderr, "lockstep-sim: cannot write {}: {}\n", options.found_story_file,
             std::strerror(errno));
  return 2;
}

// With --story.
int read_and_tell(sim::SimOptions options) {
  std::ostringstream text;
  errno = 0;
  text << std::ifstream(options.story_file).rdbuf();
  auto story = text || errno == 0
                   ? sim::parse_story(text.str())
                   : fail(Errc::io, std::string("cannot read the file: ") + std::strerror(errno));
  if (!story) {
    fmt::print(stderr, "lockstep-sim: {}: {}\n", options.story_file, story.error().text);
    return 2;
  }
  options.story = std::move(*story);
  return tell(options);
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

}  // namespace

int main(int argc, char** argv) {
  if (lockstep::asks_for_version(argc, argv)) {
    std::fputs(lockstep::version_text("lockstep-sim").c_str(), stdout);
    return 0;
  }
  const auto options = sim::parse_sim_options(std::vector<std::string>(argv + 1, argv + argc));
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
  if (!options->found_story_file.empty()) return seek_story(*options);
  if (!options->story_file.empty()) return read_and_tell(*options);
  return run_with_folder(*options);
}
