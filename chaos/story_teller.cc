// Nemesis::tell(): what the simulator's stories say, done to real nodes.
#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "chaos/nemesis.h"
#include "chaos/story_map.h"

namespace lockstep::chaos {

using sim::Deed;

std::string Nemesis::line_for(Deed deed, std::size_t node) const {
  std::string line(real_deed(deed).verb);
  if (!line.starts_with("cut ")) return line;
  for (const Place& each : cluster_.places())
    if (each.name != name_of(node)) line += " " + each.address;
  return line;
}

bool Nemesis::await_new_leader(const sim::Cast& cast) {
  const auto deadline = std::chrono::steady_clock::now() + sim::kStoryPatience;
  while (!cast.is_new(leader())) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(milliseconds(10));
  }
  return true;
}

Verdict Nemesis::tell(const sim::Story& story) {
  if (const Status mappable = check_mappable(story, able_); !mappable)
    return {Cause::inconclusive, mappable.error().text};
  sim::Cast cast(cluster_.places().size());
  for (std::size_t i = 0; i < story.steps.size(); ++i) {
    const sim::StoryStep& step = story.steps[i];
    const auto missed = [i](const std::string& why) {
      return Verdict{Cause::inconclusive, fmt::format("step {} missed its moment: {}", i + 1, why)};
    };
    if (step.awaits_leader && !await_new_leader(cast)) return missed("nobody new leads");
    std::this_thread::sleep_for(step.after);
    const std::vector<std::size_t> whom = cast.find(step.who, leader());
    if (whom.empty()) return missed(std::string("there is no ") + sim::who_name(step.who));
    std::vector<std::thread> threads;
    std::vector<Result<std::string>> answers(whom.size(), std::string());
    for (std::size_t k = 0; k < whom.size(); ++k)
      threads.emplace_back([&, k] { answers[k] = ask(whom[k], line_for(step.deed, whom[k])); });
    for (std::thread& each : threads) each.join();
    for (std::size_t k = 0; k < whom.size(); ++k) {
      const std::string deed = sim::deed_name(step.deed);
      const bool strikes = step.deed < Deed::start;
      const Stage stage = strikes ? Stage::effective : Stage::healed;
      if (strikes) journal_.note(deed, name_of(whom[k]), Stage::asked, sim::who_name(step.who));
      if (answers[k]) {
        journal_.note(deed, name_of(whom[k]), stage, *answers[k]);
        continue;
      }
      if (answers[k].error().code == Errc::io)
        return {Cause::infrastructure, answers[k].error().text};
      // Who is down already cannot be killed: as in the simulator, the story goes on.
      if (strikes) journal_.note_failure(deed, name_of(whom[k]), stage, answers[k].error().text);
    }
  }
  return {};
}

}  // namespace lockstep::chaos
