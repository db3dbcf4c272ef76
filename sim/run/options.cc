#include "sim/run/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

namespace lockstep::sim {
namespace {

std::optional<std::uint64_t> to_number(std::string_view text) {
  std::uint64_t value = 0;
  const auto [stop, problem] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (problem != std::errc{} || stop != text.data() + text.size()) return std::nullopt;
  return value;
}

Status set_seeds(std::string_view text, SimOptions& options) {
  const auto dots = text.find("..");
  const auto first = to_number(text.substr(0, dots));
  const auto last = dots == std::string_view::npos ? first : to_number(text.substr(dots + 2));
  if (!first || !last || *last < *first) {
    return fail(Errc::invalid, fmt::format("--seeds {}: give a range such as 1..1000", text));
  }
  options.first_seed = *first;
  options.last_seed = *last;
  return {};
}

Status set_shard(std::string_view text, SimOptions& options) {
  const auto slash = std::min(text.find('/'), text.size());
  const auto shard = to_number(text.substr(0, slash));
  const auto shards = to_number(text.substr(std::min(slash + 1, text.size())));
  if (!shard || !shards || *shard >= *shards || *shards > 1'000'000)
    return fail(Errc::invalid, fmt::format("--shard {}: give 0/16 to 15/16, or the like", text));
  options.shard = *shard;
  options.shards = *shards;
  return {};
}

// Seeds are dealt in runs of neighbours, whose lengths differ by one at most.
Status take_share(SimOptions& options) {
  const std::uint64_t seeds = options.last_seed - options.first_seed + 1;
  const std::uint64_t length = seeds / options.shards;
  const std::uint64_t longer = seeds % options.shards;
  const std::uint64_t mine = length + (options.shard < longer ? 1 : 0);
  if (mine == 0) return fail(Errc::invalid, "--shard: there are fewer seeds than shards");
  options.first_seed += options.shard * length + std::min(options.shard, longer);
  options.last_seed = options.first_seed + mine - 1;
  return {};
}

// Options that take a value.
Status set_value(std::string_view name, std::string_view value, SimOptions& options) {
  if (name == "--seeds") return set_seeds(value, options);
  if (name == "--shard") return set_shard(value, options);
  if (name == "--bug") {
    const auto bug = bug_from_name(value);
    if (!bug) return fail(Errc::invalid, fmt::format("--bug {}: unknown; see --list-bugs", value));
    options.bug = *bug;
    return {};
  }
  if (name == "--story" || name == "--find-story" || name == "--write-story") {
    if (value.empty()) return fail(Errc::invalid, fmt::format("{} needs the name of a file", name));
    if (!options.story_file.empty() || !options.found_story_file.empty())
      return fail(Errc::invalid, "--story, --write-story and --find-story exclude each other");
    options.draws_stories = name == "--find-story";
    (name == "--story" ? options.story_file : options.found_story_file) = value;
    return {};
  }
  if (name == "--histories") {
    if (value.empty()) return fail(Errc::invalid, "--histories needs the name of a folder");
    options.histories = value;
    return {};
  }
  const auto number = to_number(value);
  if (!number) return fail(Errc::invalid, fmt::format("{} {}: not a number", name, value));
  if (name == "--seed") {
    options.single = true;
    options.first_seed = options.last_seed = *number;
    return {};
  }
  if (*number == 0 || *number > 1'000'000) {
    return fail(Errc::invalid, fmt::format("{} {}: out of range", name, value));
  }
  const auto small = static_cast<unsigned>(*number);
  if (name == "--jobs") options.jobs = small;
  if (name == "--scale") options.scale = small;
  if (name == "--marathon") options.hours = small;
  if (name == "--limit") options.limit_s = small;
  return {};
}

bool takes_value(std::string_view name) {
  return name == "--seed" || name == "--seeds" || name == "--jobs" || name == "--bug" ||
         name == "--scale" || name == "--limit" || name == "--shard" || name == "--histories" ||
         name == "--story" || name == "--find-story" || name == "--write-story" ||
         name == "--marathon";
}

}  // namespace

Result<SimOptions> parse_sim_options(const std::vector<std::string>& arguments) {
  SimOptions options;
  bool seeds_given = false;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    std::string name = arguments[i];
    std::optional<std::string> value;
    if (const auto equals = name.find('='); equals != std::string::npos) {
      value = name.substr(equals + 1);
      name.resize(equals);
    }
    if (takes_value(name)) {
      if (!value && i + 1 == arguments.size()) {
        return fail(Errc::invalid, name + " needs a value");
      }
      if (!value) value = arguments[++i];
      TRY(set_value(name, *value, options));
      seeds_given = seeds_given || name == "--seed" || name == "--seeds";
    } else if (!value && (name == "-h" || name == "--help")) {
      options.help = true;
    } else if (!value && name == "--list-bugs") {
      options.list_bugs = true;
    } else if (!value && name == "--verbose") {
      options.verbose = true;
    } else if (!value && name == "--knossos") {
      options.foreign = check::Foreign::knossos;
    } else if (!value && name == "--porcupine") {
      options.foreign = check::Foreign::porcupine;
    } else if (!value && name == "--twice") {
      options.twice = true;
    } else {
      return fail(Errc::invalid, "unknown option " + arguments[i]);
    }
  }
  if (!seeds_given && !options.help && !options.list_bugs) {
    return fail(Errc::invalid, "give --seed N or --seeds A..B");
  }
  if (options.verbose && !options.single) {
    return fail(Errc::invalid, "--verbose goes with --seed");
  }
  const bool has_story = !options.story_file.empty() || !options.found_story_file.empty();
  const bool has_history = options.foreign || !options.histories.empty();
  if (options.hours > 0 && (has_story || has_history || options.scale != 1)) {
    return fail(Errc::invalid, "a marathon has no story, no histories and no scale");
  }
  if (options.shards > 1) TRY(take_share(options));
  return options;
}

std::string_view sim_usage() {
  return R"(usage: lockstep-sim --seed N [--verbose]
       lockstep-sim --seeds A..B [--jobs N] [--twice] [--bug NAME]
       lockstep-sim --seed N --write-story FILE [--bug NAME]

Runs clusters of real nodes in a simulated world that breaks network, disks, clocks and processes,
and judges what their clients saw. One seed is one world; the same seed is always the same run.

  --seed N       run one seed and tell about it; the last line is its trace hash
  --seeds A..B   run all seeds from A to B
  --jobs N       use N processes (default: one per processor)
  --shard I/N    only the I-th of N parts of the seeds, counted from 0 (ci/sweep.yaml)
  --twice        run each seed twice; both runs must have the same trace hash
  --bug NAME     switch on a known bug; the sweep ends when it is found
  --list-bugs    the known bugs
  --story F      each seed lives through the story in the file F (docs/chaos.md)
  --write-story F
                 the faults of a seed that fails, cut down to those that matter, are written to F as a story;
                 with --seeds, of the first whose story breaks half of all worlds
  --find-story F each seed draws a story; the first that breaks a promise is shortened, and written to F
  --scale N      make every run N times longer
  --marathon H   each seed lives for H hours, with a storm in each; clients increment a counter under keys,
                 and ask again for answers that are days old
  --limit S      give a seed S seconds of processor time (default 60), a marathon as many for each day
  --histories D  write what clients saw into the folder D: N.jsonl, and N.edn with the transactions
  --knossos      ask Knossos and Elle about it, too
  --porcupine    ask Porcupine about it, too
  --verbose      with --seed: tell every event on standard error
  -h, --help     this text

Exit status: 0 no violation, 1 a violation (its seed and how to replay it come last), 2 bad usage.
With a foreign judge also: 1 it contradicts, 2 it does not know, 3 it is not there.
)";
}

std::string replay_command(const SimOptions& options, std::uint64_t seed) {
  std::string command = fmt::format("lockstep-sim --seed {}", seed);
  if (options.bug != Bug::none) command += fmt::format(" --bug {}", bug_name(options.bug));
  if (!options.story_file.empty()) command += fmt::format(" --story {}", options.story_file);
  if (options.scale != 1) command += fmt::format(" --scale {}", options.scale);
  if (options.hours > 0) command += fmt::format(" --marathon {}", options.hours);
  if (options.twice) command += " --twice";
  return command;
}

}  // namespace lockstep::sim
