// The command line of lockstep-sim.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bugs.h"
#include "base/result.h"
#include "sim/check/foreign.h"
#include "sim/run/debug_options.h"
#include "sim/run/scenario/story.h"
#include "sim/run/seed/run.h"

namespace lockstep::sim {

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
  unsigned limit_s = 60;  // seconds of processor time that a seed may take
  Bug bug = Bug::none;
  // --shard: of the seeds given, this machine's; first_seed and last_seed are narrowed to them.
  std::uint64_t shard = 0;
  std::uint64_t shards = 1;
  std::string story_file;        // --story: to be read; "": none
  std::string found_story_file;  // --write-story, --find-story: to be written; "": none
  // What the seeds live through in place of what they draw: this story, if it has steps, or one
  // that each draws.
  Story story = {};
  bool draws_stories = false;
  std::string histories;                  // a folder for what clients saw; "": nobody wants it
  std::optional<check::Foreign> foreign;  // to be asked, too
  bool json = false;                      // Print one JSON document instead of text.
  bool fail_fast = false;                 // Stop at the first failing seed.
  std::string junit;                      // File for the results as JUnit XML; empty: none.
  std::string failures;                   // Directory for the report of each failing seed.
  bool stats = false;                     // Print the tables of counters.
  DebugOptions debug;
  // The failure that this run replays, to fill in SeedReport::diagnosis.
  std::optional<SeedReport> explains;
  std::function<void(World&)> watch;  // as RunOptions::watch
};

// Errc::invalid: one line saying what is wrong.
Result<SimOptions> parse_sim_options(const std::vector<std::string>& arguments);
std::string_view sim_usage();
// The command that replays one seed under these options.
std::string replay_command(const SimOptions& options, std::uint64_t seed);

}  // namespace lockstep::sim
