#include "sim/run/story_search.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "sim/run/scenario/story_chronicle.h"
#include "sim/run/sweep.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr int kTries = 20;            // stories that break something, but seldom
constexpr std::uint64_t kGlance = 3;  // worlds: a story that breaks none of them is given up

// Without what is meant for the user's own seeds, such as text and histories.
SimOptions for_seeds(const SimOptions& given, std::uint64_t first, std::uint64_t last) {
  SimOptions options;
  options.first_seed = first;
  options.last_seed = last;
  options.jobs = given.jobs;
  options.scale = given.scale;
  options.limit_s = given.limit_s;
  return options;
}

StoryTrial trial_by(const SimOptions& given) {
  return [&given](Story story, std::uint64_t least) {
    SimOptions options = for_seeds(given, 1, kStoryWorlds);
    options.story = story;
    TriedStory tried{.story = std::move(story)};
    sweep_in_order(options, [&](const SeedReport& report) {
      const std::uint64_t told = report.seed;
      if (report.violation && ++tried.broken == 1) tried.story.breaks = report.violation->rule;
      if (least > 0 && told == kGlance && tried.broken == 0) return false;
      return told - tried.broken + least <= kStoryWorlds;
    });
    return tried;
  };
}

// Judges that look inside often speak before any harm is done: this run goes on until clients
// notice something. Through a file, which outlasts a process that the bug ends.
Result<Story> chronicle_of(const SimOptions& given, std::uint64_t seed) {
  std::FILE* const file = std::tmpfile();
  if (file == nullptr)
    return fail(Errc::io, std::string("cannot create a temporary file: ") + std::strerror(errno));
  SimOptions options = for_seeds(given, seed, seed);
  options.watch = [file](World& world) {
    world.violations().hear_clients_only();
    keep_chronicle(world, [file](Story story) {
      if (story.steps.empty()) story.steps.push_back({.deed = Deed::mend});  // Or it is none.
      const std::string text = to_json(story);
      std::rewind(file);
      std::fwrite(text.c_str(), 1, text.size() + 1, file);
      std::fflush(file);
    });
  };
  run_sweep(options, [](const SeedReport&) { return true; });
  std::rewind(file);
  std::string text;
  for (int c = 0; (c = std::fgetc(file)) > 0;) text += static_cast<char>(c);
  std::fclose(file);
  return parse_story(text);
}

}  // namespace

Result<std::optional<FoundStory>> find_story(const SimOptions& options) {
  const StoryTrial trial = trial_by(options);
  std::optional<FoundStory> best;
  SimOptions rest = options;
  for (int tries = 0; tries < kTries; ++tries) {
    FoundStory found;
    sweep_in_order(rest, [&found](const SeedReport& report) {
      found.run = report;
      return !report.violation;
    });
    if (!found.run.violation) break;
    const std::uint64_t seed = found.run.seed;
    if (options.draws_stories) {
      found.tried = trial(draw_story(Rng(seed)), 0);
    } else {
      TRY_ASSIGN(const Story chronicle, chronicle_of(options, seed));
      found.tried = cut_down(chronicle, trial);
    }
    if (!best || found.tried.broken > best->tried.broken) best = std::move(found);
    if (best->tried.broken * 2 >= kStoryWorlds || seed == options.last_seed) break;
    rest.first_seed = seed + 1;
  }
  if (options.draws_stories && best && best->tried.broken > 0)
    best->tried = shorten(best->tried, trial);
  return best;
}

}  // namespace lockstep::sim
