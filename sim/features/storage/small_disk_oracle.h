// SmallDiskOracle watches the nodes of one round of the small disk drill. When a node's db.sqlite
// disappears, it counts the copies that are left on the other disks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "sim/world/world.h"
#include "storage/meta/manifest.h"

namespace lockstep::sim {

// Returns nullopt if the disk has no readable manifest.
std::optional<storage::DurableState> manifest_on(const SimDisk& disk);

class SmallDiskOracle {
 public:
  explicit SmallDiskOracle(World& world) : world_(world) {}

  // Call this with every message that a node sends.
  void sent(Machine& machine, const wire::Frame& frame);
  // One more than the voters that may fail, and at least two.
  [[nodiscard]] std::size_t copies_required() const;

  // The drill sets these.
  std::map<std::size_t, LogIndex> stale;  // Each has missed the log up to that index.
  std::set<std::size_t> unavailable;      // These have been down since before the round.
  bool forbids_reuse = false;

  // The drill reads these.
  std::set<std::size_t> has_asked;
  std::uint64_t chunk_requests = 0;
  std::optional<std::size_t> source;  // Of the first chunk for a node without a database.
  bool has_stale_source = false;  // Such a node has asked a node that is still stale for chunks.

 private:
  void check_copies(Machine& machine);
  void check_rename_is_durable(Machine& machine);
  void report(PlacedRule rule, const Machine& machine, const std::string& text);

  World& world_;
  std::set<std::size_t> has_given_up_;
  std::set<std::size_t> is_overwriting_;
};

}  // namespace lockstep::sim
