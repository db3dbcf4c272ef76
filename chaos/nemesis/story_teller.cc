// Nemesis::tell(): what the simulator's stories say, done to real nodes.
#include <fmt/format.h>

#include <thread>
#include <utility>

#include "chaos/nemesis/nemesis.h"
#include "chaos/nemesis/story_map.h"

namespace lockstep::chaos {
namespace {

using sim::Deed;

bool await(Duration every, const std::function<bool()>& moment) {
  const auto deadline = std::chrono::steady_clock::now() + sim::kStoryPatience;
  while (!moment()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(every);
  }
  return true;
}

}  // namespace

Result<std::string> Nemesis::await_moment(std::size_t node, const std::string& line,
                                          const std::string& missed) {
  Result<std::string> seen;
  const auto known = [&] {
    seen = ask(node, line);
    return seen || seen.error().code == Errc::io;
  };
  if (!await(milliseconds(1), known)) return fail(Errc::timeout, missed);
  return seen;
}

// For several nodes at once, each in a thread.
Result<std::string> Nemesis::act(const sim::StoryStep& step, std::size_t node) {
  std::string line(real_deed(step.deed).verb);
  if (step.one_in > 0) return ask(node, fmt::format("message {} {}", line, step.one_in));
  if (!step.message.empty()) {
    TRY(ask(node, fmt::format("pick {} {} 0 0 {}", line, step.message, step.nth)));
    return await_moment(node, "picked", "the node sent no message of type " + step.message);
  }
  if (step.at) {
    const std::string point = sim::point_name(*step.at);
    TRY(ask(node, "trap " + point));
    TRY(await_moment(node, "trapped", "the node did not reach the crash point " + point));
  }
  if (step.deed == Deed::mend) cuts_[node].reset();
  if (line.starts_with("cut ")) {
    // An agent's cut replaces the one before; a story's is added to it.
    cuts_[node] = cuts_[node].value_or(step.deed) == step.deed ? step.deed : Deed::isolate;
    line = real_deed(*cuts_[node]).verb;
    for (const Place& each : cluster_.places())
      if (each.name != name_of(node)) line += " " + each.address;
  }
  return ask(node, line);
}

void Nemesis::count_spoiled() {
  for (const auto& [node, deed] : std::exchange(spoiled_, {})) {
    const std::string count =
        ask(node, fmt::format("messages {}", real_deed(deed).verb)).value_or("0");
    if (count != "0")
      journal_.note(sim::deed_name(deed), name_of(node), Stage::effective,
                    count + " messages affected");
  }
}

Status Nemesis::take(const sim::StoryStep& step, sim::Cast& cast) {
  constexpr Duration kLook = milliseconds(10);
  if (step.awaits_leader && !await(kLook, [&] { return cast.is_new(leader()); }))
    return fail(Errc::timeout, "no new leader was elected");
  std::this_thread::sleep_for(step.after);
  // To ask takes time, most of all while a node is frozen: only where the role depends on it.
  std::optional<std::size_t> leads;
  if (step.who != sim::Who::all && step.who != sim::Who::former)
    await(kLook, [&] { return (leads = leader()) || step.who != sim::Who::leader; });
  const std::vector<std::size_t> whom = cast.find(step.who, leads);
  if (whom.empty())
    return fail(Errc::timeout, std::string("no node has the role ") + sim::who_name(step.who));
  if (step.deed == Deed::release) count_spoiled();
  std::vector<std::thread> threads;
  std::vector<Result<std::string>> answers(whom.size(), std::string());
  for (std::size_t k = 0; k < whom.size(); ++k)
    threads.emplace_back([&, k] { answers[k] = act(step, whom[k]); });
  for (std::thread& each : threads) each.join();
  const std::string deed = sim::deed_name(step.deed);
  const bool strikes = !sim::is_cure(step.deed);
  const Stage stage = step.one_in > 0 ? Stage::installed
                      : strikes       ? Stage::effective
                                      : Stage::healed;
  for (std::size_t k = 0; k < whom.size(); ++k) {
    if (strikes) journal_.note(deed, name_of(whom[k]), Stage::asked, sim::who_name(step.who));
    if (step.one_in > 0) spoiled_.emplace_back(whom[k], step.deed);
    if (answers[k]) {
      journal_.note(deed, name_of(whom[k]), stage, *answers[k]);
      continue;
    }
    const Error& error = answers[k].error();
    if (strikes) journal_.note_failure(deed, name_of(whom[k]), stage, error.text);
    // Who is down already cannot be killed: as in the simulator, the story goes on.
    if (error.code == Errc::io || error.code == Errc::timeout) return std::unexpected(error);
  }
  return {};
}

Verdict Nemesis::tell(const sim::Story& story) {
  if (const Status mappable = check_mappable(story, able_); !mappable)
    return {Cause::inconclusive, mappable.error().text};
  sim::Cast cast(cluster_.places().size());
  cuts_.assign(cluster_.places().size(), std::nullopt);
  for (std::size_t i = 0; i < story.steps.size(); ++i) {
    const Status taken = take(story.steps[i], cast);
    if (taken) continue;
    if (taken.error().code == Errc::io) return {Cause::infrastructure, taken.error().text};
    return {Cause::inconclusive,
            fmt::format("the trigger of step {} did not occur: {}", i + 1, taken.error().text)};
  }
  count_spoiled();
  // At once, and with clients at work, as in the simulator.
  return heal();
}

}  // namespace lockstep::chaos
