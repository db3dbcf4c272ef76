#include "sim/features/storage/scrub_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/features/storage/lone_machine.h"
#include "sim/features/storage/scrubbed_bytes.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {
namespace {

constexpr Rule kScrubMissed{"scrub missed damage"};
constexpr Duration kScrubLookInterval = milliseconds(100);
// With the smallest tunables, a scrub reads only ten pages or batches in a second.
constexpr Duration kScrubPassBound = seconds(3'600);
// A node confirms a damaged log batch in a job of its own, which may end after the pass.
constexpr Duration kScrubConfirmation = seconds(1);

bool is_scrubbed(const Machine& machine, const SimDisk::Place& place) {
  return std::ranges::any_of(scrubbed_bytes(machine, place.first), [&](const FileRange& range) {
    return place.second >= range.offset && place.second < range.offset + range.bytes;
  });
}

bool is_still_wrong(const Machine& machine, const SimDisk::Place& place) {
  return std::ranges::count(machine.disk().wrong_bytes(), place) > 0;
}

// The first and the last range are the likeliest to be skipped.
std::optional<SimDisk::Place> damage_scrubbed_byte(Machine& machine, Rng& rng) {
  const std::vector<FileRange> ranges = scrubbed_bytes(
      machine,
      one_of(rng, {"vote", "manifest", "sums-", "db.sqlite", "db.sqlite", "log-", "log-"}));
  if (ranges.empty()) return std::nullopt;
  const std::size_t any = rng.below(ranges.size());
  const FileRange& range = ranges[one_of<std::size_t>(rng, {0, any, any, ranges.size() - 1})];
  if (rng.chance(1, 4)) {
    machine.disk().spoil(range.file, range.offset);
    return SimDisk::Place(range.file, range.offset);
  }
  const std::uint64_t offset = range.offset + rng.below(range.bytes);
  machine.disk().flip_bit(range.file, offset, static_cast<unsigned>(rng.below(8)));
  return SimDisk::Place(range.file, offset);
}

// Returns what the scrub has failed to do, or "". A node that stops has noticed the damage.
std::string await_finding(LoneMachine& copy, const SimDisk::Place& place) {
  const Machine& machine = copy.machine();
  const auto is_unnoticed = [&] {
    return machine.running() && machine.starts() == 1 &&
           machine.node().status().scrub.findings == 0 && is_still_wrong(machine, place);
  };
  const LogIndex first = machine.node().core().first_index();
  for (Duration waited{}; is_unnoticed() && machine.node().status().scrub.passes == 0;
       waited += kScrubLookInterval) {
    if (waited > kScrubPassBound) return "the scrub did not finish a pass in an hour";
    copy.run_for(kScrubLookInterval);
  }
  if (is_unnoticed()) copy.run_for(kScrubConfirmation);
  if (!is_unnoticed()) return "";
  // is_scrubbed() cannot find a batch whose header is damaged.
  const bool is_needed = place.first.starts_with("log-")
                             ? machine.node().core().first_index() == first
                             : is_scrubbed(machine, place);
  return is_needed ? "a whole pass of the scrub reported nothing" : "";
}

}  // namespace

ScrubOracle::ScrubOracle(World& world) : world_(world) {
  if (!world.swarm().asks_for_grounds) return;
  world.on_open.listen([this](Machine& machine) {
    watches_[machine.number()] = {.damage = {}, .times_filled = machine.disk().times_filled()};
    look(machine, true);
  });
  world.on_member_step.listen([this](Machine& machine) { look(machine, false); });
}

void ScrubOracle::look(Machine& machine, bool has_just_opened) {
  if (!machine.disk().tampered_with()) return;
  Watch& watch = watches_[machine.number()];
  // A job that is under way may be the one that confirms a finding.
  if (!has_just_opened && (world_.now() < watch.next_look || machine.waits_for_disk())) return;
  watch.next_look = world_.now() + kScrubLookInterval;
  const auto earlier = std::exchange(watch.damage, {});
  // A scrub reports the small files when it has rewritten them, which a full disk may prevent.
  const std::uint64_t times_filled = machine.disk().times_filled();
  if (std::exchange(watch.times_filled, times_filled) != times_filled ||
      machine.disk().space()->free_bytes == 0)
    return;
  for (const SimDisk::Place& place : machine.disk().wrong_bytes()) {
    const node::ScrubStatus scrub = machine.node().status().scrub;
    Sighting& seen = watch.damage[place] =
        earlier.contains(place) ? earlier.at(place)
                                : Sighting{.passes_begun = has_just_opened ? 0 : scrub.passes + 1,
                                           .findings = scrub.findings,
                                           .is_scrubbed = is_scrubbed(machine, place)};
    if (scrub.passes <= seen.passes_begun || !std::exchange(seen.is_scrubbed, false)) continue;
    world_.violations().judged(kScrubMissed);
    if (scrub.findings == seen.findings && is_scrubbed(machine, place))
      world_.violations().report(
          world_.now(), kScrubMissed,
          fmt::format("{} finished scrub pass {} without a finding, but {} was damaged at offset "
                      "{} all that time",
                      machine.name(), scrub.passes, place.first, place.second));
  }
}

void ScrubOracle::scrub_damaged_copy() {
  Rng rng = world_.rng().derive("scrub of a copy");
  const Machine& original = world_.machine(rng.below(world_.size()));
  if (!world_.swarm().asks_for_grounds || !original.running() || original.peers_file() ||
      world_.damage(original.number()).any_file)
    return;
  node::NodeOptions options = world_.node_limits();
  options.self = NodeId{original.name()};
  options.raft_addr = original.raft_address();
  options.voter = world_.usual_membership(original.number()) == Membership::voter;
  options.new_cluster = {.high = 1, .low = 1};  // A node needs one, even if it has a cluster.
  options.versions = kThisRelease;
  options.seed = options.log.seed = options.database.seed = rng.next();
  options.scrub_interval = seconds(2);
  LoneMachine copy(original.disk(), options, rng.derive("machine"));
  const Status started = copy.machine().start();
  if (!copy.machine().running())
    return world_.violations().report(
        world_.now(), "node failed to start",
        fmt::format("{}, on a copy of its intact disk: {}", original.name(),
                    started ? copy.machine().why_repairing() : started.error().text));
  const auto place = damage_scrubbed_byte(copy.machine(), rng);
  if (!place) return;
  world_.violations().judged(kScrubMissed);
  if (const std::string failure = await_finding(copy, *place); !failure.empty())
    world_.violations().report(
        world_.now(), kScrubMissed,
        fmt::format("on a copy of the disk of {}, {} was damaged at offset {}, but {}",
                    original.name(), place->first, place->second, failure));
}

}  // namespace lockstep::sim
