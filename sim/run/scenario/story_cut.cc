#include "sim/run/scenario/story_cut.h"

#include <algorithm>
#include <span>
#include <utility>

namespace lockstep::sim {
namespace {

using Steps = std::vector<StoryStep>;

constexpr Duration kPrelude = milliseconds(300);  // in which clients write something to be lost
constexpr std::size_t kFaultsMax = 6;             // of one stretch
constexpr std::size_t kFaultsTried = 12;          // in all stretches of one length together

// So many faults from the first step on, and their cures, as if nothing had come before.
Steps stretch(std::span<const StoryStep> steps, std::size_t faults) {
  Steps told;
  std::vector<Deed> owed;
  bool has_former = false;
  Duration skipped{};
  for (StoryStep step : steps) {
    if (is_cure(step.deed) ? std::erase(owed, step.deed) == 0 : faults == 0) {
      skipped = std::min<Duration>(skipped + step.after, seconds(1));
      continue;
    }
    step.after = told.empty() ? kPrelude : step.after + skipped;
    skipped = {};
    step.awaits_leader = step.awaits_leader && has_former;
    if (step.who == Who::former && !has_former) step.who = Who::follower;
    if (step.who == Who::other && told.empty()) step.who = Who::follower;
    has_former = has_former || step.who == Who::leader;
    if (!is_cure(step.deed)) {
      --faults;
      owed.push_back(cure_of(step.deed));
    }
    told.push_back(std::move(step));
  }
  // The run ended before it was cured.
  if (!owed.empty()) told.push_back({.after = seconds(1), .deed = owed.back()});
  return told;
}

bool differ_in_time_only(const Steps& one, const Steps& other) {
  return std::ranges::equal(one, other, [](StoryStep a, const StoryStep& b) {
    a.after = b.after;
    return a == b;
  });
}

// The newest first; longer ones overlap by half.
std::vector<Steps> stretches(const Steps& steps, std::size_t faults) {
  std::vector<Steps> all;
  std::size_t behind = 0;
  const auto first = std::ranges::find_if_not(steps, is_cure, &StoryStep::deed) - steps.begin();
  for (std::size_t i = steps.size(); i-- > 0 && all.size() * faults < kFaultsTried;) {
    if (is_cure(steps[i].deed) || (++behind < faults && std::cmp_greater(i, first))) continue;
    behind = faults / 2;
    Steps part = stretch(std::span(steps).subspan(i), faults);
    const auto alike = [&part](const Steps& each) { return differ_in_time_only(each, part); };
    if (std::ranges::none_of(all, alike)) all.push_back(std::move(part));
  }
  return all;
}

Steps joined(Steps first, const Steps& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// One message in place of a share of all, where that does as much.
TriedStory narrow(TriedStory tried, const Steps& singles, const StoryTrial& trial) {
  for (const StoryStep& single : singles) {
    Story story = tried.story;
    const auto share = std::ranges::find(story.steps, single.deed, &StoryStep::deed);
    if (share == story.steps.end() || share->one_in == 0) continue;
    *share = single;
    if (TriedStory other = trial(story, tried.broken); other.broken >= tried.broken)
      tried = std::move(other);
  }
  return tried;
}

}  // namespace

TriedStory shorten(TriedStory tried, const StoryTrial& trial) {
  for (std::size_t i = tried.story.steps.size(); i > 0 && tried.story.steps.size() > 1; --i) {
    Story story = tried.story;
    story.steps.erase(story.steps.begin() + static_cast<std::ptrdiff_t>(i) - 1);
    if (TriedStory shorter = trial(story, tried.broken); shorter.broken >= tried.broken)
      tried = std::move(shorter);
  }
  return tried;
}

TriedStory cut_down(const Story& chronicle, const StoryTrial& trial) {
  Steps shares;
  Steps singles;
  Steps faults;
  for (const StoryStep& step : chronicle.steps)
    (step.one_in > 0 ? shares : is_of_messages(step.deed) ? singles : faults).push_back(step);
  const Steps calm{{.after = seconds(1), .deed = Deed::release}};
  std::vector<Steps> parts{calm};
  if (!shares.empty()) parts.push_back(joined(shares, calm));
  for (const std::size_t length : {1u, 3u})
    for (Steps& each : stretches(faults, length)) parts.push_back(std::move(each));
  const std::vector<Steps> longest = stretches(faults, kFaultsMax);
  for (const Steps& each : longest) parts.push_back(joined(shares, each));

  TriedStory best{.story = {joined(shares, longest.empty() ? calm : longest.front())}};
  for (auto part = parts.begin(); part != parts.end() && best.broken * 2 <= kStoryWorlds; ++part) {
    if (std::find(parts.begin(), part, *part) != part) continue;
    if (TriedStory tried = trial({*part}, best.broken + 1); tried.broken > best.broken)
      best = std::move(tried);
  }
  // The trial that gave up on it has not counted to the end.
  best = best.broken == 0 ? trial(best.story, 0) : narrow(shorten(best, trial), singles, trial);
  best.story.untold = chronicle.untold;
  return best;
}

}  // namespace lockstep::sim
