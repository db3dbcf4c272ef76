#include "sim/run/calm.h"

#include <fmt/format.h>

#include <optional>

#include "sim/clients/answer.h"

namespace lockstep::sim {
namespace {

constexpr Duration kCalmBound = seconds(90);

// Returns the index of an entry that was committed after the call.
std::optional<LogIndex> commit_a_write(World& world, TimePoint deadline) {
  for (std::size_t attempt = 0; world.now() < deadline && !world.violations().any(); ++attempt) {
    auto response =
        world.ask(attempt % world.size(), {.method = "POST",
                                           .target = "/db/execute?raft_index&timeout=2s",
                                           .headers = {{"content-type", "application/json"}},
                                           .body = R"(["DELETE FROM noise WHERE 0"])"});
    const Answer answer =
        response ? read_answer({.fate = Fate::answered, .response = std::move(*response)})
                 : Answer{};
    if (answer.outcome == check::Outcome::ok && answer.raft_index)
      return LogIndex{*answer.raft_index};
    world.run_for(milliseconds(100));
  }
  return std::nullopt;
}

bool all_have_applied(World& world, LogIndex index) {
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i)) continue;
    if (!world.machine(i).running() || world.machine(i).node().applied() < index) return false;
  }
  return true;
}

bool await_applied(World& world, LogIndex index) {
  if (world.run_until([&] { return all_have_applied(world, index); }, kCalmBound)) return true;
  return world.repeat_missed_recovery() && await_applied(world, index);
}

}  // namespace

bool run_calm_period(World& world) {
  world.heal();
  const TimePoint deadline = world.now() + kCalmBound;
  world.violations().judged("no progress");
  const auto index = commit_a_write(world, deadline);
  if (!index || !await_applied(world, *index)) {
    world.violations().report(world.now(), "no progress",
                              fmt::format("{} within {} s of a calm period: {}",
                                          index ? "a node did not apply entry " + to_string(*index)
                                                : std::string("no write was committed"),
                                          kCalmBound / seconds(1), world.progress_text()));
    return false;
  }
  world.relapse();
  return true;
}

}  // namespace lockstep::sim
