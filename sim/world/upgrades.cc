#include "sim/world/upgrades.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "node/common/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kCorrectionMax = seconds(3);
// This is longer than a leader waits for the versions of the members.
constexpr Duration kOverlookedFor = milliseconds(1'500);
// A downgrade within this time of a request to raise the version races with the raise.
constexpr Duration kRaceWindow = milliseconds(10);

std::map<std::string, std::string> all_files(SimDisk& disk) {
  std::map<std::string, std::string> files;
  for (const std::string& name : disk.names()) files[name] = disk.contents(name).value_or("");
  return files;
}

wire::VersionRange draw_earlier_release(const Rng& rng) {
  if (!rng.derive("earlier release").chance(1, 2)) return kFirstRelease;
  return rng.derive("previous release").chance(1, 2) ? kPreviousRelease : kReleaseOfVersion2;
}

}  // namespace

void draw_versions(Rng rng, Swarm& swarm) {
  unsigned& swaps = swarm.faults[static_cast<std::size_t>(Fault::replace_binary)];
  unsigned& raises = swarm.faults[static_cast<std::size_t>(Fault::raise_version)];
  const auto others = std::ranges::count_if(swarm.faults, [](unsigned each) { return each > 0; }) -
                      (swaps > 0 ? 1 : 0) - (raises > 0 ? 1 : 0);
  // An upgrade seed spends most of its time at an old version, and most swarms draw one of these
  // faults.
  if (others > 0 && !rng.chance(1, 4)) swaps = raises = 0;
  if (swaps + raises == 0 && rng.chance(1, 10)) swarm.node.versions = draw_earlier_release(rng);
}

Upgrades::Upgrades(World& world)
    : world_(world),
      rng_(world.rng().derive("upgrades")),
      operates_(world.swarm().draws(Fault::replace_binary) ||
                world.swarm().draws(Fault::raise_version)),
      earlier_(draw_earlier_release(rng_)),
      oracle_(world.violations(), world.swarm().machines()),
      binaries_(world.swarm().machines(), operates_ ? earlier_ : world.swarm().node.versions),
      started_(world.swarm().machines(), {0, 0}) {
  if (!operates_ || !rng_.chance(1, 3)) return;
  for (wire::VersionRange& binary : binaries_)
    if (rng_.chance(1, 2)) binary = kThisRelease;
}

Duration Upgrades::draw_delay(Duration most) {
  return Duration(rng_.below(static_cast<std::uint64_t>(most.count()) + 1));
}

void Upgrades::restart_on(std::size_t machine, wire::VersionRange binary) {
  Trace& trace = world_.trace();
  trace.add("binary", machine, binary.max);
  trace.emit(EventKind::admin, "swap_binary", machine, {{"supports", describe(binary)}});
  world_.crash(machine, {}, draw_delay(world_.swarm().restart_max));
  binaries_[machine] = binary;
  correct_later(machine);
}

void Upgrades::correct_later(std::size_t machine) {
  if (!operates_ || binaries_[machine].contains(logged_)) return;
  world_.queue().after(draw_delay(kCorrectionMax), [this, machine] {
    if (binaries_[machine] != kThisRelease) restart_on(machine, kThisRelease);
  });
}

void Upgrades::swap_binary() {
  const std::size_t machine = rng_.below(binaries_.size());
  restart_on(machine, binaries_[machine] == earlier_ ? kThisRelease : earlier_);
}

void Upgrades::attempt_raise(TimePoint until) {
  rng_.chance(1, 2) ? raise_at_leader() : upgrade_next(until);
}

void Upgrades::upgrade_next(TimePoint until) {
  if (world_.now() >= until) return;
  const auto outdated = std::ranges::find(binaries_, earlier_);
  if (outdated == binaries_.end()) {
    raise_at_leader();
    if (rng_.chance(1, 3)) world_.queue().after(draw_delay(kRaceWindow), [this] { swap_binary(); });
    return;
  }
  const auto machine = static_cast<std::size_t>(outdated - binaries_.begin());
  // The operator overlooks the last old node, because it is down.
  if (std::ranges::count(binaries_, earlier_) == 1 && rng_.chance(1, 2)) {
    const Duration election = 3 * world_.swarm().node.raft.election_timeout;
    world_.crash(machine, {}, election + kOverlookedFor);
    world_.queue().after(election, [this, until] {
      if (world_.now() < until) raise_at_leader();
    });
    world_.queue().after(election + kOverlookedFor, [this, until] { upgrade_next(until); });
    return;
  }
  restart_on(machine, kThisRelease);
  // An impatient operator does not wait for the last node to come back.
  if (std::ranges::count(binaries_, earlier_) == 0 && rng_.chance(1, 3)) raise_at_leader();
  const Swarm& swarm = world_.swarm();
  world_.queue().after(swarm.restart_max + draw_delay(4 * swarm.node.raft.election_timeout),
                       [this, until] { upgrade_next(until); });
}

void Upgrades::raise_at_leader() {
  const auto leader = world_.leader();
  if (!leader) return;
  raise(*leader, kThisRelease.max, [&trace = world_.trace()](const Status& status) {
    trace.add("version raised", status.has_value());
    trace.emit(EventKind::admin, "raise_version", Trace::kCluster,
               {{"text", status ? "done" : status.error().text}});
    if (status) trace.count(Sign::version_raised);
    if (!status && status.error().code == Errc::invalid) trace.count(Sign::raise_refused);
  });
}

void Upgrades::raise(std::size_t number, wire::ClusterVersion version,
                     std::function<void(const Status&)> done) {
  Machine& machine = world_.machine(number);
  if (!machine.running() || oracle_.is_raising(machine)) return;
  oracle_.raise_requested(world_.now(), machine);
  machine.as_step([this, &machine, version, done = std::move(done)](node::Node& node) {
    node.raise_version(version, [this, &machine, done](const Status& status) {
      oracle_.raise_answered(machine);
      done(status);
    });
  });
}

Status Upgrades::start(Machine& machine) {
  const wire::VersionRange binary = binaries_[machine.number()];
  const wire::VersionRange previous = std::exchange(started_[machine.number()], binary);
  if (previous.max != 0 && previous != binary)
    world_.trace().count(binary.max > previous.max ? Sign::upgraded : Sign::downgraded);
  oracle_.starts(world_.now(), machine, binary);
  if (binary.contains(logged_)) return machine.start();
  const auto before = all_files(machine.disk());
  Status started = machine.start();
  if (!explains(machine, started)) return started;
  Trace& trace = world_.trace();
  trace.count(Sign::start_refused);
  trace.emit(EventKind::node, "start_failed", machine.number(), {{"text", started.error().text}});
  world_.violations().judged("refused start changed the data directory");
  if (all_files(machine.disk()) != before)
    world_.violations().report(world_.now(), "refused start changed the data directory",
                               machine.name() + ": " + started.error().text);
  return started;
}

bool Upgrades::explains(const Machine& machine, const Status& started) const {
  return !started && !binaries_[machine.number()].contains(logged_) &&
         started.error().text.contains("the data directory is at cluster version");
}

bool Upgrades::starts_at(wire::ClusterVersion version) const {
  return !operates_ && world_.swarm().node.versions.max >= version;
}

void Upgrades::after_step(const Machine& machine) {
  const wire::ClusterVersion version = node::version_of(machine.node().core().membership());
  if (version <= logged_) return;
  logged_ = version;
  for (std::size_t each = 0; each < binaries_.size(); ++each) correct_later(each);
}

}  // namespace lockstep::sim
