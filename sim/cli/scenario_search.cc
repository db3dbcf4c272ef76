#include "sim/cli/scenario_search.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "sim/cli/sweep.h"
#include "sim/plan/portable_faults.h"
#include "sim/plan/scenario.h"
#include "sim/run/player.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr int kScenarioSeedsMax = 20;         // Failing seeds whose faults are tried.
constexpr std::uint64_t kFirstTrials = 3;     // A scenario that passes these is given up.
constexpr std::size_t kNewestFaultsMax = 12;  // Of a seed's faults, only these are tried.
constexpr std::uint64_t kEnoughFailures = 6;  // Above this, a shorter scenario is the better one.

using Faults = std::vector<PlanStep>;

struct Rated {
  Faults faults;
  std::uint64_t failures = 0;
  std::string violates = {};
};

// Without the outputs that the user wants of the given seeds.
SimOptions quiet_options(const SimOptions& given, std::uint64_t first, std::uint64_t last) {
  SimOptions options;
  options.first_seed = first;
  options.last_seed = last;
  options.jobs = given.jobs;
  options.scale = given.scale;
  options.limit_s = given.limit_s;
  return options;
}

// Stops early, with a lower count, once `wanted` failures are not to be expected.
Rated rate_faults(const SimOptions& given, Faults faults, std::uint64_t wanted) {
  SimOptions options = quiet_options(given, 1, kScenarioTrials);
  options.run_instead = [scenario = scenario_of(faults)](std::uint64_t seed,
                                                         const RunOptions& run) {
    return run_scenario(scenario, seed, run);
  };
  Rated rated{std::move(faults)};
  sweep_in_order(options, [&](const SeedReport& report) {
    if (report.violation && ++rated.failures == 1) rated.violates = report.violation->rule;
    if (wanted > 0 && report.seed == kFirstTrials && rated.failures == 0) return false;
    return report.seed - rated.failures + wanted <= kScenarioTrials;
  });
  return rated;
}

Rated without_needless_faults(const SimOptions& given, Rated rated) {
  for (std::size_t i = rated.faults.size(); i > 0 && rated.failures > 0; --i) {
    Faults fewer = rated.faults;
    fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(i) - 1);
    const std::uint64_t wanted = std::min(rated.failures, kEnoughFailures);
    Rated other = rate_faults(given, std::move(fewer), wanted);
    if (other.failures >= wanted) rated = std::move(other);
  }
  return rated;
}

// Oracles that look inside a node often end a run before any harm is done. This run continues until
// clients notice something.
PortableFaults faults_of_seed(const SimOptions& given, std::uint64_t seed) {
  SimOptions options = quiet_options(given, seed, seed);
  options.run_instead = given.run_instead;
  options.records = true;
  options.watch = [](World& world) { world.violations().hear_clients_only(); };
  Plan recording;  // A run that timed out has none.
  run_sweep(options, [&recording](const SeedReport& report) {
    recording = parse_plan(report.recording).value_or(Plan{});
    return true;
  });
  return portable_faults(recording);
}

// No fault, the random ones, and then ever longer excerpts of the timed ones, the newest first.
std::vector<Faults> excerpts_of(const PortableFaults& faults) {
  std::vector<Faults> excerpts{Faults()};
  if (!faults.random.empty()) excerpts.push_back(faults.random);
  const std::size_t count = faults.timed.size();
  for (const std::size_t length : {1U, 3U, 6U}) {
    for (std::size_t skipped = 0; skipped < std::min(count, kNewestFaultsMax); skipped += length) {
      Faults excerpt = length == 6 ? faults.random : Faults();
      for (std::size_t i = count - std::min(count, skipped + length); i < count - skipped; ++i)
        excerpt.push_back(faults.timed[i]);
      if (std::ranges::count(excerpts, excerpt) == 0) excerpts.push_back(std::move(excerpt));
    }
  }
  return excerpts;
}

Rated best_excerpt(const SimOptions& given, const PortableFaults& faults) {
  const std::vector<Faults> excerpts = excerpts_of(faults);
  Rated best;
  for (const Faults& excerpt : excerpts) {
    Rated rated = rate_faults(given, excerpt, best.failures + 1);
    if (rated.failures > best.failures) best = std::move(rated);
    if (2 * best.failures > kScenarioTrials) break;
  }
  if (best.failures > 0) return best;
  return rate_faults(given, std::ranges::max(excerpts, {}, &Faults::size), 0);
}

}  // namespace

std::optional<FoundScenario> find_scenario(const SimOptions& options) {
  SimOptions rest = options;
  if (options.draws_stories)
    rest.run_instead = [](std::uint64_t seed, const RunOptions& run) {
      return run_scenario(scenario_of(draw_portable_faults(Rng(seed))), seed, run);
    };
  std::optional<SeedReport> source;
  Rated best;
  std::vector<std::string> omitted;
  for (int tries = 0; tries < kScenarioSeedsMax; ++tries) {
    SeedReport run;
    sweep_in_order(rest, [&run](const SeedReport& report) {
      run = report;
      return !report.violation;
    });
    if (!run.violation) break;
    const auto faults =
        options.draws_stories ? PortableFaults() : faults_of_seed(options, run.seed);
    Rated rated = options.draws_stories
                      ? rate_faults(options, draw_portable_faults(Rng(run.seed)), 0)
                      : best_excerpt(options, faults);
    if (!source || rated.failures > best.failures) {
      source = run;
      best = std::move(rated);
      omitted = faults.omitted;
    }
    if (2 * best.failures >= kScenarioTrials || run.seed == options.last_seed) break;
    rest.first_seed = run.seed + 1;
  }
  if (!source) return std::nullopt;
  best = without_needless_faults(options, std::move(best));
  FoundScenario found{scenario_of(best.faults), best.failures, *source};
  found.scenario.violates = best.violates;
  found.scenario.omitted = std::move(omitted);
  return found;
}

}  // namespace lockstep::sim
