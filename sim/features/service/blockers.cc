#include "sim/features/service/blockers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "sim/features/service/limits.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kBlockerComment = "/* blocker ";

}  // namespace

bool holds_writer(const Swarm& swarm, std::string_view begin) {
  return !swarm.concurrent_transactions || begin.contains("EXCLUSIVE");
}

std::string Blockers::add(Blocker blocker) {
  all_.push_back(blocker);
  return fmt::format("{}{} */", kBlockerComment, all_.size() - 1);
}

std::string Blockers::add_write(Duration limit) {
  return add({.limit = limit, .is_transaction = false});
}

std::string Blockers::add_transaction(Duration limit) {
  return add({.limit = limit});
}

std::string Blockers::add_owned(std::size_t owner, std::string_view begin, Duration think_time) {
  if (!holds_writer(world_.swarm(), begin)) return add({});
  return add({.owner = Owner{.machine = owner,
                             .start = world_.machine(owner).starts(),
                             .limit_max = think_time + undisturbed_limit(world_.swarm())}});
}

bool Blockers::is_stopped(const Owner& owner, std::size_t leader) const {
  const Machine& machine = world_.machine(owner.machine);
  return !machine.running() || machine.paused() || machine.starts() != owner.start ||
         (owner.machine != leader && world_.network().is_cut(owner.machine, leader));
}

Blockers::Ids Blockers::look(Duration interval, std::optional<std::size_t> faulty_machine) {
  Ids running;
  const std::optional<std::size_t> leader = world_.leader();
  if (all_.empty() || !leader) return running;
  for (const node::RequestStatus& write : world_.machine(*leader).node().writes()) {
    const std::size_t at = write.sql.find(kBlockerComment);
    if (write.is_running && at != std::string::npos)
      running.insert(std::strtoull(&write.sql[at + kBlockerComment.size()], nullptr, 10));
  }
  for (const std::size_t id : running) {
    Blocker& blocker = all_.at(id);
    if (!blocker.owner) continue;
    Owner& owner = *blocker.owner;
    // An owner with another fault can lose its client's requests, which makes the client idle.
    if (owner.machine == faulty_machine)
      owner.limit_max = std::max(owner.limit_max, world_.swarm().node.streams.idle_timeout);
    const bool stops_now = is_stopped(owner, *leader);
    owner.has_stopped = owner.has_stopped || stops_now;
    if (!stops_now) blocker.limit = std::min(blocker.limit + interval, owner.limit_max);
  }
  return running;
}

Duration Blockers::allowance(const Ids& ids) const {
  Duration sum{};
  for (const std::size_t id : ids) {
    const Blocker& blocker = all_[id];
    sum += blocker.limit;
    if (blocker.owner && blocker.owner->has_stopped) sum += kStoppedForwarderLimit;
  }
  return sum;
}

bool Blockers::has_transaction(const Ids& ids) const {
  return std::ranges::any_of(ids, [this](std::size_t id) { return all_[id].is_transaction; });
}

}  // namespace lockstep::sim
