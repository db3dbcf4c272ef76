// The command line of lockstep-sim.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bugs.h"
#include "base/result.h"
#include "sim/check/foreign.h"
#include "sim/cli/debug_options.h"
#include "sim/cli/record/seed_set.h"
#include "sim/plan/plan.h"
#include "sim/run/run.h"

namespace lockstep::sim {

class UserWorkload;
class World;

struct SimOptions {
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1;
  bool single = false;  // --seed: report at length
  bool help = false;
  bool list_bugs = false;
  bool twice = false;  // each seed two times; the hashes must agree
  unsigned jobs = 0;   // processes; 0: as many as there are processors
  unsigned scale = 1;
  unsigned hours = 0;     // of a marathon; 0: an ordinary run
  unsigned days = 0;      // --age; 0: an ordinary run
  unsigned limit_s = 60;  // seconds of processor time that a seed may take
  Bug bug = Bug::none;
  // --shard: of the seeds given, this machine's; first_seed and last_seed are narrowed to them.
  std::uint64_t shard = 0;
  std::uint64_t shards = 1;
  SeedRange all_shards;                   // The seeds before --shard narrowed them.
  std::optional<Duration> duration;       // No seed starts after this much real time.
  std::string record_file;                // --record; empty: none.
  bool requires_coverage = false;         // --require-coverage
  std::string story_file;                 // --story: to be read; "": none
  std::string found_story_file;           // --write-story, --find-story: to be written; "": none
  bool draws_stories = false;             // --find-scenario
  std::string histories;                  // a folder for what clients saw; "": nobody wants it
  std::optional<check::Foreign> foreign;  // to be asked, too
  bool json = false;                      // Print one JSON document instead of text.
  bool fail_fast = false;                 // Stop at the first failing seed.
  std::string junit;                      // File for the results as JUnit XML; empty: none.
  std::string failures;                   // Directory for the report of each failing seed.
  bool stats = false;                     // Print the tables of counters.
  DebugOptions debug;
  std::string replay_file;    // --replay: to be read into `plan`.
  std::optional<Plan> plan;   // It runs in place of the seed; see use_plan().
  std::string workload_file;  // --workload: to be read, and run through `run_instead`.
  std::shared_ptr<const UserWorkload> workload;  // That file, for plans.
  bool shrink = false;
  std::string plan_file;         // For the shrunk plan; empty: the default name.
  unsigned shrink_limit_s = 45;  // Of CPU time, in all workers together.
  bool causality = false;
  std::string causality_json;          // Its result, for --json and --report.
  std::optional<TimePoint> bug_until;  // The injected bug is switched off at this time.
  bool records = false;                // Fill in SeedReport::recording.
  // Runs in place of run_seed(), if set.
  std::function<SeedReport(std::uint64_t seed, const RunOptions&)> run_instead;
  // Builds replay_command() for a subcommand, if set.
  std::function<std::string(std::uint64_t seed)> replay_instead;
  // The failure that this run replays, to fill in SeedReport::diagnosis.
  std::optional<SeedReport> explains;
  std::function<void(World&)> watch;  // as RunOptions::watch
};

// Errc::invalid: one line saying what is wrong.
Result<SimOptions> parse_sim_options(const std::vector<std::string>& arguments);
std::string_view sim_usage();
// Makes the options replay `plan`, which is saved in `file`, in place of their seeds.
void use_plan(SimOptions& options, Plan plan, std::string file);
// `text` as one word of a shell command, quoted if necessary.
std::string shell_word(std::string_view text);
// Whether a sweep with these options is meant to exercise every fault, condition and invariant.
bool tries_everything(const SimOptions& options);
// The flags that affect the result of a seed, each after a space.
std::string replay_flags(const SimOptions& options);
// The command that replays one seed under these options.
std::string replay_command(const SimOptions& options, std::uint64_t seed);

}  // namespace lockstep::sim
