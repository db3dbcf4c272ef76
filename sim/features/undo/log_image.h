// LogImage: the database file at a committed index, rebuilt from a backup and the entries that the
// nodes have sent and written. It stands in for the archive, which most runs do not have.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/world/world.h"
#include "wire/page_entry.h"

namespace lockstep::sim {

class LogImage {
 public:
  // `world` outlives it. `backup` is a plain backup with at least the entries up to `index`. A diff
  // sets byte ranges, so it does no harm to apply one that the backup has already.
  LogImage(const World& world, std::string backup, LogIndex index)
      : world_(world), index_(index), file_(std::move(backup)) {}

  // Precondition: `index` is committed, and neither below the backup's nor that of an earlier call.
  // Nullopt: an entry is not known.
  std::optional<std::string> at(LogIndex index);

 private:
  void apply(const wire::PageEntry& entry);

  const World& world_;
  LogIndex index_;
  std::vector<wire::PageEntry> run_;  // The unfinished transaction.
  std::string file_;
};

}  // namespace lockstep::sim
