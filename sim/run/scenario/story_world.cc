#include "sim/run/scenario/story_world.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "sim/clients/client.h"
#include "sim/run/scenario/story_mail.h"
#include "sim/run/seed/final_record.h"
#include "sim/run/seed/finale.h"
#include "sim/run/seed/judge.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kStoryFormBound = seconds(20);
constexpr Duration kCalm = milliseconds(200);  // before the first step and after the last

Swarm story_swarm() {
  Swarm swarm = calm_swarm();
  swarm.clients = 6;
  swarm.keys = 5;
  swarm.think_max = milliseconds(20);
  swarm.acts[static_cast<std::size_t>(Act::transaction)] = 8;
  return swarm;
}

class Teller {
 public:
  explicit Teller(World& world) : world_(world), cast_(world.size()), mail_(world) {}

  // "": all of it happened.
  std::string tell(const Story& story) {
    std::string missed;
    std::size_t told = 0;
    while (told < story.steps.size() && missed.empty() && !world_.violations().any())
      missed = take(story.steps[told++]);
    mail_.release();
    if (missed.empty() || world_.violations().any()) return "";
    return fmt::format("step {} was not triggered: {}", told, missed);
  }

 private:
  bool await(const std::function<bool()>& moment) {
    return world_.run_until(moment, kStoryPatience);
  }

  // "": it had its moment.
  std::string take(const StoryStep& step) {
    if (step.awaits_leader && !await([this] { return cast_.is_new(world_.leader()); }))
      return "no new leader was elected";
    world_.run_for(step.after);
    if (step.who == Who::leader) await([this] { return world_.leader().has_value(); });
    if (world_.violations().any()) return "";
    const auto whom = cast_.find(step.who, world_.leader());
    if (whom.empty()) return fmt::format("there is no {}", who_name(step.who));
    if (step.at && !end_at_point(step, whom.front()))
      return fmt::format("the node did not reach {}", point_name(*step.at));
    for (const std::size_t machine : whom) act(step, machine);
    return await([this] { return !mail_.waits(); })
               ? ""
               : "the node sent no " + step.message + " message";
  }

  // The operation in which a hook is called is the last one of that disk.
  bool end_at_point(const StoryStep& step, std::size_t number) {
    bool there = false;
    const auto pass = [&](std::size_t machine, Point point) {
      if (machine != number || point != step.at || std::exchange(there, true)) return;
      world_.machine(number).crash_in_job(0, {.power = step.deed == Deed::power});
    };
    world_.on_log_write = [&](std::size_t machine) { pass(machine, Point::log_written); };
    world_.on_sync = [&](std::size_t machine, std::string_view file) {
      if (file == "vote") pass(machine, Point::vote_synced);
      if (file.starts_with("log-")) pass(machine, Point::log_synced);
    };
    await([&there] { return there; });
    world_.on_log_write = nullptr;
    world_.on_sync = nullptr;
    return there;
  }

  void act(const StoryStep& step, std::size_t number) {
    Machine& machine = world_.machine(number);
    switch (step.deed) {
      case Deed::kill:
        return world_.crash(number, {}, std::nullopt);
      case Deed::power:
        return world_.crash(number, {.power = true, .loss = Loss::all}, std::nullopt);
      case Deed::isolate:
        cut(number, true, true);
        return;
      case Deed::deaf:
        return cut(number, true, false);
      case Deed::mute:
        return cut(number, false, true);
      case Deed::freeze:
        if (machine.running()) machine.pause();
        return;
      case Deed::drop:
      case Deed::repeat:
      case Deed::hold:
      case Deed::pass:
        return mail_.begin(step, number);
      case Deed::release:
        return mail_.release();
      case Deed::start:
        if (!machine.running() && !machine.repairing()) world_.start_machine(number);
        return;
      case Deed::mend:
        return world_.network().heal(false);
      case Deed::thaw:
        return machine.resume();
      case Deed::count_:
        return;
    }
  }

  void cut(std::size_t machine, bool hears_nothing, bool says_nothing) {
    for (std::size_t i = 0; i < world_.size(); ++i) {
      if (i == machine) continue;
      if (hears_nothing) world_.network().set_cut(i, machine, true);
      if (says_nothing) world_.network().set_cut(machine, i, true);
    }
  }

  World& world_;
  Cast cast_;
  StoryMail mail_;
};

}  // namespace

SeedReport tell_story(const Story& story, std::uint64_t seed, const RunOptions& options) {
  SeedReport report;
  report.seed = seed;
  World world(seed, story_swarm(), options.events);
  world.violations().hear_clients_only();
  Teller teller(world);
  Record record;
  std::vector<std::unique_ptr<Client>> clients;
  const LiveRunScope live(options.live, world,
                          [&] { return final_record(world, record, clients); });
  if (options.watch) options.watch(world);
  world.start();
  const bool formed = world.run_until([&world] { return world.converged(); }, kStoryFormBound) &&
                      set_up(world, kStoryFormBound);
  if (!formed)
    world.violations().report(world.now(), "no progress",
                              "the cluster did not form: " + world.progress_text());
  Duration length = 2 * kCalm;
  for (const StoryStep& step : story.steps) length += step.after + milliseconds(500);
  for (std::size_t i = 0; formed && i < world.swarm().clients; ++i) {
    clients.push_back(std::make_unique<Client>(world, record, i));
    clients.back()->start(world.now() + length);
  }
  if (formed) {
    world.run_for(kCalm);
    report.swarm = teller.tell(story);
    world.heal();
  }
  const auto all_idle = [&clients] {
    return std::ranges::all_of(clients, [](const auto& client) { return client->is_idle(); });
  };
  if (!world.violations().any()) world.run_until(all_idle, length + world.swarm().client_timeout);
  if (!world.violations().any()) run_finale(world, record, true);
  if (!world.violations().any()) judge_histories(world, record, &report.staleness);
  if (options.record) options.record(final_record(world, record, clients));
  report.hash = world.trace().hash();
  report.events = world.queue().events_run();
  report.strikes = story.steps.size();
  report.leaders = world.raft_oracle().leaders().size();
  report.entries = world.raft_oracle().committed().size();
  report.virtual_time = world.now().time_since_epoch();
  report.coverage.signs = world.trace().signs();
  report.counts = record.counts;
  report.violation = world.violations().first();
  return report;
}

}  // namespace lockstep::sim
