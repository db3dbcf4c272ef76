// Rot: bits that flip, blocks that cannot be read any more, and writes that went to another place
// or nowhere, on the disk of a World's machine.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/machine/disk/log_layout.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"
#include "storage/known_members.h"
#include "storage/log/end_mark.h"
#include "storage/log/log_folder.h"
#include "storage/log/log_format.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/manifest.h"
#include "storage/meta/slots.h"
#include "storage/meta/vote_file.h"

namespace lockstep::sim {
namespace {

struct RotPlace {
  std::string file;
  std::uint64_t offset = 0;  // of 4 KiB
  bool names_members = false;
  bool is_near_end = false;  // It is the end mark, or one of the last two batches.
  std::uint64_t bytes = 0;   // Of a batch, without its padding.
};

// Most batches are alike. Those with members are harder to do without, and the newest may be
// nobody else's.
void aim(std::vector<RotPlace>& batches, Rng& rng) {
  const std::uint64_t at = rng.below(3);
  if (at == 0 && std::ranges::any_of(batches, &RotPlace::names_members))
    std::erase_if(batches, [](const RotPlace& each) { return !each.names_members; });
  if (at == 1 && batches.size() > 2) batches.erase(batches.begin(), batches.end() - 2);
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

// SimDisk::contents() does not show a block that cannot be read (seed 210005928).
bool is_readable(const SimDisk& disk, const std::string& name, std::size_t size) {
  SimDisk copy(Rng(1));
  copy.copy_from(disk, name);
  const auto file = copy.open(name, env::OpenMode::existing);
  CHECK(file);
  std::string bytes(size, '\0');
  return (*file)->read(0, bytes).has_value();
}

// The file as a node would read it, with other bytes in place of unreadable blocks.
std::string readable_bytes(const SimDisk& disk, const std::string& name) {
  SimDisk copy(Rng(1));
  copy.copy_from(disk, name);
  const auto file = copy.open(name, env::OpenMode::existing);
  CHECK(file);
  std::string bytes((*file)->size().value_or(0), '\0');
  CHECK(storage::read_what_is_left(**file, bytes));
  return bytes;
}

// A batch can be damaged if a later batch or the end mark will still show that it was complete. The
// next append overwrites the mark, and a power loss may tear both. So the last two batches are
// damaged only while the node is down and its newest segment is durable.
std::vector<RotPlace> log_places_of(Machine& machine) {
  const SimDisk& disk = machine.disk();
  const std::vector<StoredBatch> batches = stored_batches(disk);
  if (batches.empty()) return {};
  const StoredBatch& last = batches.back();
  const std::string bytes = readable_bytes(disk, last.file);
  const std::uint64_t end =
      std::min<std::uint64_t>(last.offset + storage::batch_bytes(last.header), bytes.size());
  const auto mark = storage::decode_end_mark(std::string_view(bytes).substr(end));
  const bool is_marked = mark && mark->chain == last.header.checksum;
  const bool is_at_rest =
      machine.gate() == nullptr && std::ranges::count(disk.unsynced(), last.file) == 0;
  std::size_t spared = 0;
  if (excluded("damage to the last log batch when its end mark is lost too"))
    spared = !is_at_rest ? 2 : (is_marked ? 0 : 1);
  std::vector<RotPlace> places;
  for (std::size_t i = 0; i + spared < batches.size(); ++i)
    places.push_back({.file = batches[i].file,
                      .offset = batches[i].offset,
                      .names_members = batches[i].has_membership,
                      .is_near_end = i + 2 >= batches.size(),
                      .bytes = storage::kBatchHeaderBytes + batches[i].header.body_bytes});
  return places;
}

// The headers of the segments that hold these batches. Without the newest header, nothing shows
// where the log ends.
std::vector<RotPlace> segment_headers_of(const std::vector<RotPlace>& batches) {
  std::vector<RotPlace> headers;
  for (const RotPlace& batch : batches) {
    if (batch.file == batches.back().file && excluded("damage to the newest segment's header"))
      break;
    if (headers.empty() || headers.back().file != batch.file) headers.push_back({batch.file});
  }
  return headers;
}

// The end mark, if the batch before it is intact.
std::vector<RotPlace> spare_end_mark_of(Machine& machine) {
  const std::vector<StoredBatch> batches = stored_batches(machine.disk());
  if (batches.empty()) return {};
  const StoredBatch& last = batches.back();
  const std::string bytes = readable_bytes(machine.disk(), last.file);
  const std::string_view batch = std::string_view(bytes).substr(last.offset);
  const std::uint64_t length = storage::batch_bytes(last.header);
  if (length >= batch.size() || !storage::decode_batch_header(batch) ||
      !storage::body_is_intact(last.header, batch))
    return {};
  const auto mark = storage::decode_end_mark(batch.substr(length));
  if (!mark || mark->chain != last.header.checksum) return {};
  return {{.file = last.file, .offset = last.offset + length, .is_near_end = true}};
}

// Whether the last batch looks like a misplaced copy, and nothing after it shows where the log
// ends. That takes four faults. Batches n - 1 and n are damaged, and a copy of n has replaced the
// batch before the last, so replay resumes at that copy and finds the last batch out of sequence.
// The end mark is damaged too.
bool misplaced_batch_hides_log_end(Machine& machine) {
  const auto are_adjacent = [](const StoredBatch& a, const StoredBatch& b) {
    return a.file == b.file && a.offset + storage::batch_bytes(a.header) == b.offset;
  };
  const std::vector<StoredBatch> batches = stored_batches(machine.disk());
  if (batches.size() < 2 || !spare_end_mark_of(machine).empty()) return false;
  const StoredBatch& last = batches.back();
  const StoredBatch& copy = batches[batches.size() - 2];
  if (!are_adjacent(copy, last) || copy.header.number + 1 >= last.header.number) return false;
  const std::uint64_t n = copy.header.number;
  for (std::size_t i = 0; i + 2 < batches.size(); ++i) {
    const StoredBatch& each = batches[i];
    // Replay skips another copy of n that has replaced n - 1.
    const bool is_skipped =
        i > 0 && batches[i - 1].header.number + 2 == n && are_adjacent(batches[i - 1], each);
    if (each.header.number != n && each.header.number + 1 != n) continue;
    // stored_batches() also lists the batches in blocks that cannot be read.
    const std::string bytes = readable_bytes(machine.disk(), each.file).substr(each.offset);
    if (each.header.number == n && !is_skipped && storage::decode_batch_header(bytes)) return false;
    if (each.header.number + 1 == n && storage::body_is_intact(each.header, bytes)) return false;
  }
  return true;
}

// Whether injected damage has hit every page of db.sqlite that the WAL does not replace. A node
// takes such a file for another database, and leaves it to the operator
// (docs/internals/storage.md).
bool is_damaged_throughout(const SimDisk& disk) {
  constexpr std::size_t kPageBytes = 4096;
  constexpr std::size_t kWalHeaderBytes = 32;
  constexpr std::size_t kFrameBytes = 24 + kPageBytes;
  std::set<std::uint64_t> in_wal;
  const std::string wal = disk.contents("db.sqlite-wal").value_or("");
  for (std::size_t at = kWalHeaderBytes; at + kFrameBytes <= wal.size(); at += kFrameBytes) {
    std::uint64_t page = 0;
    for (const char byte : wal.substr(at, 4)) page = page << 8U | static_cast<unsigned char>(byte);
    in_wal.insert(page);
  }
  SimDisk copy(Rng(1));
  copy.copy_from(disk, "db.sqlite");
  const auto file = copy.open("db.sqlite", env::OpenMode::existing);
  if (!file) return false;
  std::string bytes(kPageBytes, '\0');
  unsigned damaged = 0;
  for (std::uint64_t page = 1; page * kPageBytes <= (*file)->size().value_or(0); ++page) {
    if (!(*file)->read((page - 1) * kPageBytes, bytes)) return false;
    if (copy.take_damage_was_read())
      ++damaged;
    else if (!in_wal.contains(page))
      return false;
  }
  return damaged >= 4;  // Fewer pages prove nothing to a node.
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
    if (!is_readable(machine.disk(), name, bytes.size())) continue;
    for (std::uint64_t at = 0; at < 2 * storage::kSlotBytes; at += storage::kSlotBytes) {
      // What is left without the other one: this must hold, and so must that.
      std::string alone = bytes;
      std::string other = bytes;
      alone.replace(storage::kSlotBytes - at, storage::kSlotBytes, storage::kSlotBytes, '\0');
      other.replace(at, storage::kSlotBytes, storage::kSlotBytes, '\0');
      const bool is_spare = holds(name, alone) && holds(name, other);
      // A node that loses both copies of its vote cannot repair itself.
      if (is_spare || !excluded("corruption of both copies of the vote"))
        slots.push_back({name, at});
    }
  }
  return slots;
}

// A write that was lost at the very end of a log cannot be told from one that was never made, nor a
// small state whose newest copy was from one that never had it.
bool may_vanish(const RotPlace& place) {
  return !place.file.starts_with("log-") ||
         !excluded("synced writes to the log, vote or manifest that the disk drops whole");
}

// True: something else stands there now, every bit of which somebody has written.
bool displace(const Swarm& swarm, SimDisk& disk, const RotPlace& place,
              const std::vector<RotPlace>& places, Trace& trace, Rng& rng) {
  if (swarm.misplaces_writes && (!swarm.loses_writes || rng.chance(1, 3))) {
    const RotPlace& other = places[rng.below(places.size())];
    // A copy of the last batches in an earlier place can hide where the log ends.
    if (other.is_near_end && excluded("misplaced copies of the last log batches")) return false;
    if (other.file != place.file || !disk.misplace(place.file, other.offset, place.offset))
      return false;
    trace.count(Sign::misplaced_write);
    return true;
  }
  if (!swarm.loses_writes || !may_vanish(place) || !disk.lose_write(place.file)) return false;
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
  // It leaves the draws of `rng` as they are, on which saved plans depend.
  Rng variants = Rng(Rng(rng).next()).derive("variants of corruption");
  if (kind < 4) {
    places = rng.chance(1, 10) ? spare_end_mark_of(machine) : log_places_of(machine);
    std::vector<RotPlace> headers = segment_headers_of(places);
    aim(places, rng);
    if (!headers.empty() && variants.chance(1, 6)) places = std::move(headers);
    within %= storage::kBatchHeaderBytes + 13;
  } else if (kind == 4) {
    places = spare_slots_of(machine);
    within %= 64;
  }
  if (places.empty()) {
    places = pages_of(machine);
    // The WAL is often the larger file, but most of its frames are never read again.
    if (variants.chance(2, 3))
      std::erase_if(places, [](const RotPlace& each) { return each.file != "db.sqlite"; });
  }
  if (places.empty()) return false;
  const RotPlace& place = places[rng.below(places.size())];
  if (place.bytes > 0 && variants.chance(1, 4)) within = variants.below(place.bytes);
  const std::uint64_t offset = place.offset + within;
  const auto bit = static_cast<unsigned>(rng.below(8));
  const bool slot = place.file == "vote" || place.file == "manifest";
  if (swarm_.refusals.has(Refusal::read) && rng.chance(1, 2))
    machine.disk().spoil(place.file, offset);
  else if (slot || !rng.chance(1, 2) ||
           !displace(swarm_, machine.disk(), place, places, trace_, rng))
    machine.disk().flip_bit(place.file, offset, bit);
  // A snapshot replaces a manifest that has lost both copies.
  if (place.file == "manifest" && variants.chance(1, 2))
    machine.disk().flip_bit(place.file, offset ^ storage::kSlotBytes, bit);
  if (slot)
    trace_.count(in_use ? Sign::rotten_slot_in_use : Sign::rotten_slot);
  else
    trace_.count(in_use ? Sign::rot_in_use : Sign::rot_at_rest);
  lives_[number].rotten = true;
  if (!place.file.starts_with("log-") && place.file != "vote")
    lives_[number].database_rotten = true;
  note_damage(number);
  trace_.emit(EventKind::fault, "corrupt", number, {{"file", place.file}, {"offset", offset}});
  return true;
}

// Whether a machine that has rotted may refuse to start: it has lost both copies of its vote, its
// log lists no peer to repair from, a misplaced batch hides where its log ends, or its database is
// damaged throughout. Scenario tests do worse things to disks than rot() does.
bool World::is_beyond_help(Machine& machine) const {
  if (!swarm_.asks_for_grounds) return true;
  SimDisk copy(Rng(1));
  copy.copy_from(machine.disk());
  const auto vote = storage::look_at_vote(copy);
  const bool lost_vote = !vote && vote.error().code == Errc::corrupt;
  const auto known = storage::known_members(copy);
  const auto is_peer = [&](const raft::Member& each) { return each.id.value != machine.name(); };
  const bool lost_peers = known && std::ranges::none_of(known->members, is_peer);
  return (lost_vote || lost_peers || misplaced_batch_hides_log_end(machine) ||
          is_damaged_throughout(machine.disk())) &&
         excluded("nodes that cannot repair themselves");
}

// rot() spares the last batch if its end mark is lost, so the operator can safely run the `dd`
// command of the refusal. Returns false unless that names a block which is indeed unreadable.
bool World::clear_unreadable_log_end(Machine& machine, const Error& refusal) {
  constexpr std::string_view kCommand = "count=1 conv=notrunc seek=";
  const std::size_t name_at = refusal.text.find("log-");
  const std::size_t command_at = refusal.text.find(kCommand);
  if (name_at == std::string::npos || command_at == std::string::npos) return false;
  const std::string name = refusal.text.substr(name_at, storage::segment_name(1).size());
  const std::uint64_t offset =
      std::stoull(refusal.text.substr(command_at + kCommand.size())) * storage::kBlockBytes;
  if (is_readable(machine.disk(), name, offset + storage::kBlockBytes)) return false;
  std::string bytes = readable_bytes(machine.disk(), name);
  bytes.replace(offset, storage::kBlockBytes, storage::kBlockBytes, '\0');
  machine.disk().put(name, std::move(bytes));
  return true;
}

// Whatever else goes wrong on a machine that has rotted is put down to that.
void World::check_mending(const Machine& machine, std::string_view written) {
  auto& batches = lives_[machine.number()].batches;
  for (std::size_t at = 0; at < written.size(); at += storage::kBlockBytes) {
    const auto batch = storage::decode_batch_header(written.substr(at));
    if (!batch) continue;
    const std::uint64_t before =
        std::exchange(batches[{batch->salt, batch->number}], batch->checksum);
    if (!machine.repairing() || before == 0) continue;
    violations_.judged("log repaired with the wrong batch");
    if (before != batch->checksum)
      violations_.report(
          now(), "log repaired with the wrong batch",
          fmt::format("{} repaired log batch {} with bytes that differ from the original",
                      machine.name(), batch->number));
  }
}

}  // namespace lockstep::sim
