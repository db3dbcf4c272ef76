// Rot: bits that flip, blocks that cannot be read any more, and writes that went to another place
// or nowhere, on the disk of a World's machine.
#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "sim/machine/excluded.h"
#include "sim/world/world.h"
#include "storage/log_format.h"
#include "storage/manifest.h"
#include "storage/slots.h"
#include "storage/vote_file.h"

namespace lockstep::sim {
namespace {

struct RotPlace {
  std::string file;
  std::uint64_t offset = 0;  // of 4 KiB
};

// Where batches of the log stand (storage/log_format.h), in the order of the log.
std::vector<RotPlace> batches_of(Machine& machine) {
  std::vector<RotPlace> batches;
  for (const std::string& name : machine.disk().names()) {
    if (!name.starts_with("log-")) continue;
    const std::string bytes = machine.disk().contents(name).value_or("");
    const auto segment = storage::decode_segment_header(bytes);
    if (!segment) continue;
    for (std::uint64_t at = storage::segment_header_bytes(*segment); at < bytes.size();
         at += storage::kBlockBytes) {
      // A file that is used again holds batches of its earlier life.
      const auto batch = storage::decode_batch_header(std::string_view(bytes).substr(at));
      if (batch && batch->salt == segment->salt) batches.push_back({name, at});
    }
  }
  return batches;
}

// Any page of the database, and of its checksums.
std::vector<RotPlace> pages_of(Machine& machine) {
  std::vector<RotPlace> pages;
  for (const std::string& name : machine.disk().names()) {
    if (!name.starts_with("db.sqlite") && !name.starts_with("sums-")) continue;
    const std::uint64_t size = machine.disk().contents(name).value_or("").size();
    for (std::uint64_t at = 0; at + 4096 <= size; at += 4096) pages.push_back({name, at});
  }
  return pages;
}

// Each copy of a small state without which the other one still holds it.
std::vector<RotPlace> spare_slots_of(Machine& machine) {
  std::vector<RotPlace> slots;
  const auto vote = machine.disk().contents("vote");
  const auto manifest = machine.disk().contents("manifest");
  if (!vote || !manifest) return slots;
  const auto holds = [&](std::string_view name, std::string bytes) {
    SimDisk copy(Rng(1));
    copy.put(name, std::move(bytes));
    const bool is_vote = name == "vote";
    return is_vote ? storage::VoteFile::open(copy, NodeId{machine.name()}).has_value()
                   : storage::Manifest::open(copy).has_value();
  };
  for (const auto& [name, bytes] : {std::pair("vote", *vote), std::pair("manifest", *manifest)}) {
    for (std::uint64_t at = 0; at < 2 * storage::kSlotBytes; at += storage::kSlotBytes) {
      // What is left without the other one: this must hold, and so must that.
      std::string alone = bytes;
      std::string other = bytes;
      alone.replace(storage::kSlotBytes - at, storage::kSlotBytes, storage::kSlotBytes, '\0');
      other.replace(at, storage::kSlotBytes, storage::kSlotBytes, '\0');
      if (holds(name, alone) && holds(name, other)) slots.push_back({name, at});
    }
  }
  return slots;
}

// A write that was lost at the very end of a log cannot be told from one that was never made, nor a
// small state whose newest copy was from one that never had it.
bool may_vanish(const RotPlace& place) {
  return !place.file.starts_with("log-") ||
         !excluded("writes of log, vote or manifest that vanish");
}

// True: something else stands there now, every bit of which somebody has written.
bool displace(SimDisk& disk, const RotPlace& place, const std::vector<RotPlace>& places,
              Trace& trace, Rng& rng) {
  if (rng.chance(1, 3)) {
    const RotPlace& other = places[rng.below(places.size())];
    if (other.file != place.file || !disk.misplace(place.file, other.offset, place.offset))
      return false;
    trace.count(Sign::misplaced_write);
    return true;
  }
  if (!may_vanish(place) || !disk.lose_write(place.file)) return false;
  trace.count(Sign::vanished_write);
  return true;
}

}  // namespace

bool World::rot(std::size_t number, Rng& rng) {
  Machine& machine = *machines_[number];
  const bool in_use = machine.running() || machine.repairing();
  std::vector<RotPlace> places;
  // Rows stand at the end of a page; what lies before them is often nothing.
  std::uint64_t within = rng.chance(2, 3) ? 4095 - rng.below(128) : rng.below(4096);
  const std::uint64_t kind = rng.below(8);
  if (kind < 4) {
    places = batches_of(machine);
    const std::size_t last = excluded("rot in the last batches of a log") ? 2 : 0;
    places.resize(places.size() - std::min(places.size(), last));
    within %= storage::kBatchHeaderBytes + 13;
  } else if (kind == 4 && (!in_use || swarm_.steady_power ||
                           !excluded("rot in vote and manifest while power may fail"))) {
    places = spare_slots_of(machine);
    within %= 64;
  }
  if (places.empty()) places = pages_of(machine);
  if (places.empty()) return false;
  const RotPlace& place = places[rng.below(places.size())];
  const std::uint64_t offset = place.offset + within;
  const auto bit = static_cast<unsigned>(rng.below(8));
  const bool slot = place.file == "vote" || place.file == "manifest";
  if (swarm_.unreadable_blocks && rng.chance(1, 2))
    machine.disk().spoil(place.file, offset);
  else if (slot || !rng.chance(1, 2) || !displace(machine.disk(), place, places, trace_, rng))
    machine.disk().flip_bit(place.file, offset, bit);
  if (slot)
    trace_.count(in_use ? Sign::rotten_slot_in_use : Sign::rotten_slot);
  else
    trace_.count(in_use ? Sign::rot_in_use : Sign::rot_at_rest);
  lives_[number].rotten = true;
  note_damage(number);
  if (trace_.has_text())
    trace_.say(fmt::format("fault: {} {} rots at {}", machine.name(), place.file, offset));
  return true;
}

}  // namespace lockstep::sim
