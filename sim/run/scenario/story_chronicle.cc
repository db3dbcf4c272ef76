#include "sim/run/scenario/story_chronicle.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "sim/run/plan/message_pick.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Several elections long: more time brings nothing new, and each telling pays for it.
constexpr Duration kWaitMax = milliseconds(1500);

constexpr auto kUntold = std::to_array<std::pair<Sign, const char*>>({
    {Sign::died_in_job, "crashes at a specific disk operation"},
    {Sign::foreign_frame, "messages from another cluster"},
    {Sign::crossed_frame, "address swaps between clusters"},
    {Sign::clogged_frame, "clogged links"},
    {Sign::late_frame, "old messages delivered again"},
    {Sign::slow_sync, "slow syncs"},
    {Sign::paused_job, "thread interleaving within a node"},
    {Sign::bent_clock, "clock skew"},
    {Sign::failed_sync, "failed syncs"},
    {Sign::failed_write, "failed writes"},
    {Sign::no_room, "full disks"},
    {Sign::hung, "hung disks"},
    {Sign::moved, "address changes"},
    {Sign::went_back, "disk rollbacks"},
    {Sign::rot_at_rest, "file corruption on a stopped node"},
    {Sign::rot_in_use, "file corruption on a running node"},
    {Sign::let_in_again, "lost disks"},
    {Sign::member_changed, "membership changes"},
    {Sign::recovered, "forced recoveries"},
    {Sign::handed_over, "leadership transfers"},
    {Sign::snapshot, "snapshots on demand"},
    {Sign::lost_request, "lost client requests"},
    {Sign::late_request, "delayed client requests"},
});

class Chronicle {
 public:
  Chronicle(World& world, std::function<void(const Story&)> so_far)
      : world_(world), so_far_(std::move(so_far)), cast_(world.size()), states_(world.size()) {
    if (world.size() != kStoryNodes)
      story_.untold.push_back(fmt::format("a cluster size of {}", world.size()));
    story_.untold.emplace_back("the seed's configuration, delays and workload");
    const SimNetwork::Options& network = world.swarm().network;
    for (const auto& [deed, share] : {std::pair{Deed::drop, network.loss_per_10k},
                                      std::pair{Deed::repeat, network.double_per_10k}})
      if (share > 0) story_.steps.push_back({.deed = deed, .one_in = 10'000 / share});
    so_far_(story_);
  }

  // Between two events.
  void look() {
    see_fate_of_frame();
    see_machines();
    for (const auto& [sign, words] : kUntold) {
      if (!grew(sign) || std::ranges::count(story_.untold, words) > 0) continue;
      story_.untold.emplace_back(words);
      so_far_(story_);
    }
    if (const auto now = world_.leader(); now != leader_) {
      leader_ = now;
      elected_ = world_.now();
    }
  }

  // The network has not decided on it yet.
  void sent(std::string_view frame) {
    see_fate_of_frame();
    frame_ = frame;
  }

 private:
  struct State {
    bool alive = false;
    bool killed = false;  // by a fault, not to open an image
    bool frozen = false;
    std::optional<Deed> cut;
  };
  using Machines = std::vector<std::size_t>;

  // Since this was last asked.
  bool grew(Sign sign) {
    const std::uint64_t now = world_.seen(sign);
    return std::exchange(signs_[static_cast<std::size_t>(sign)], now) != now;
  }

  void see_fate_of_frame() {
    const bool lost = grew(Sign::lost_frame);
    if (!grew(Sign::doubled_frame) && !lost) return;
    const auto frame = wire::decode_frame(frame_);
    if (!frame || !leader_) return;
    const bool of_leader = frame->from.value == world_.machine(*leader_).name();
    const StoryStep step{.deed = lost ? Deed::drop : Deed::repeat,
                         .who = of_leader ? Who::leader : Who::follower,
                         .message = std::string(message_type(frame_))};
    if (!step.message.empty() && std::ranges::count(story_.steps, step) == 0) keep(step);
  }

  // Of a larger cluster, what counts is whether a machine is still in touch with a majority.
  [[nodiscard]] std::optional<Deed> cut_of(std::size_t machine) const {
    const std::size_t voters = world_.swarm().nodes;
    std::size_t hears = 0;
    std::size_t reaches = 0;
    for (std::size_t other = 0; other < voters; ++other) {
      hears += world_.network().is_cut(other, machine) ? 0 : 1;
      reaches += world_.network().is_cut(machine, other) ? 0 : 1;
    }
    const bool mute = reaches * 2 <= voters;
    if (hears * 2 <= voters) return mute ? Deed::isolate : Deed::deaf;
    return mute ? std::optional(Deed::mute) : std::nullopt;
  }

  void see_machines() {
    const std::uint64_t deaths = world_.seen(Sign::killed) + world_.seen(Sign::died_in_job);
    const bool struck = std::exchange(deaths_, deaths) != deaths;
    std::array<Machines, static_cast<std::size_t>(Deed::count_)> done;
    for (std::size_t i = 0; i < states_.size(); ++i) {
      const Machine& machine = world_.machine(i);
      const State was = states_[i];
      State& is = states_[i];
      is.alive = machine.running() || machine.repairing();
      is.killed = !is.alive && (was.killed || (was.alive && struck));
      is.frozen = machine.paused();
      is.cut = cut_of(i);
      const auto note = [&](Deed deed) { done[static_cast<std::size_t>(deed)].push_back(i); };
      if (is.killed != was.killed) note(is.killed ? Deed::kill : Deed::start);
      if (is.frozen != was.frozen && is.alive) note(is.frozen ? Deed::freeze : Deed::thaw);
      if (is.cut != was.cut) note(is.cut.value_or(Deed::mend));
    }
    for (std::size_t deed = 0; deed < done.size(); ++deed)
      if (!done[deed].empty()) tell(static_cast<Deed>(deed), done[deed]);
    // A death in a job loses power in an event of its own. A loss of nothing is a mere kill.
    if (grew(Sign::lost_write) && last_ == world_.now() && !story_.steps.empty() &&
        story_.steps.back().deed == Deed::kill) {
      story_.steps.back().deed = Deed::power;
      so_far_(story_);
    }
  }

  void tell(Deed deed, const Machines& whom) {
    StoryStep step{.deed = deed};
    // One cure is for all who need it.
    if (is_cure(deed) && std::erase(owed_, deed) == 0) return;
    // Only while the former one is out of the way must its successor be somebody else.
    step.awaits_leader = cure_of_leader_ && elected_ > last_ && cast_.is_new(leader_);
    step.after = in_story_time(world_.now() - (step.awaits_leader ? elected_ : last_));
    last_ = world_.now();
    if (is_cure(deed)) {
      if (deed == cure_of_leader_) cure_of_leader_.reset();
      return keep(step);
    }
    owed_.push_back(cure_of(deed));
    step.who = role_of(whom);
    if (step.who == Who::leader) cure_of_leader_ = cure_of(deed);
    if (deed == Deed::kill && step.who != Who::all && died_before_sync(whom.front()))
      step.at = Point::log_written;
    keep(step);
  }

  [[nodiscard]] bool died_before_sync(std::size_t machine) const {
    const SimDisk& disk = world_.machine(machine).disk();
    return disk.dead() && std::ranges::any_of(disk.unsynced(), [](const std::string& file) {
             return file.starts_with("log-");
           });
  }

  // A majority is told as all, a minority as one.
  Who role_of(const Machines& whom) {
    if (whom.size() * 2 > world_.swarm().nodes) return Who::all;
    if (std::ranges::any_of(whom, [this](std::size_t each) { return each == leader_; })) {
      (void)cast_.find(Who::leader, leader_);
      return Who::leader;
    }
    for (const Who who : {Who::former, Who::follower})
      if (cast_.find(who, leader_) == Machines{whom.front()}) return who;
    return Who::other;
  }

  // What matters of a time is how many elections fit into it.
  [[nodiscard]] Duration in_story_time(Duration time) const {
    const auto usual = calm_swarm().node.raft.election_timeout / milliseconds(1);
    return std::min<Duration>(
        milliseconds(time * usual / world_.swarm().node.raft.election_timeout), kWaitMax);
  }

  void keep(const StoryStep& step) {
    if (story_.steps.size() == kStoryStepsMax)
      story_.steps.erase(std::ranges::find_if_not(story_.steps, is_of_messages, &StoryStep::deed));
    story_.steps.push_back(step);
    so_far_(story_);
  }

  World& world_;
  const std::function<void(const Story&)> so_far_;
  Story story_;
  Cast cast_;
  std::vector<State> states_;
  std::vector<Deed> owed_;  // cures
  std::optional<Deed> cure_of_leader_;
  std::optional<std::size_t> leader_;  // before the event that is being looked at
  TimePoint elected_{};
  TimePoint last_{};  // of the step before
  Signs signs_{};
  std::uint64_t deaths_ = 0;
  std::string frame_;  // the last that was sent
};

}  // namespace

void keep_chronicle(World& world, std::function<void(const Story&)> so_far) {
  const auto chronicle = std::make_shared<Chronicle>(world, std::move(so_far));
  world.on_frame = [chronicle](std::string_view frame) { chronicle->sent(frame); };
  // An event of our own would change the run.
  world.trace().before_each_step([chronicle](TimePoint) { chronicle->look(); });
}

}  // namespace lockstep::sim
