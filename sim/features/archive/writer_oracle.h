// ArchiveWriterOracle checks what nodes do to the archive and to their logs:
// - No node compacts an entry that the archive lacks while its disk has room.
// - A leader starts no history while it could continue one, and a drain uploads its tail.
// - An object is deleted only if a later base of its cluster is older than the retention period,
//   and was intact when it reached that age.
// - A base is stored after its parts and the log that it needs.
// - The status reports no index as archived that no object has.
// - The bounds on the time of each entry contain the moment of its commit.
// - A leader starts no base before one is due, unless its last base or the log after it is damaged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/archive/objects.h"
#include "node/archive/target.h"
#include "sim/features/archive/archive_damage.h"
#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class World;

class ArchiveWriterOracle {
 public:
  ArchiveWriterOracle(World& world, const node::ArchivePolicy& policy, const ArchiveDamage& damage);

  // `all` has every machine, by number.
  void after_step(TimePoint now, const Machine& machine, const node::ArchiveStatus& status,
                  std::span<const Machine* const> all);
  void uploaded(TimePoint now, const Machine& machine, const node::ObjectName& name,
                const std::string& bytes);
  void deleted(TimePoint now, const Machine& machine, const node::ObjectName& name);
  // A leader has finished a drain that began at `applied`, with a healthy target.
  void drained(TimePoint now, const Machine& machine, LogIndex applied);
  // A fault has deleted or corrupted the object with this name, which may also be a mark.
  void damaged(const std::string& name);
  // Another cluster has announced itself, which an idle leader answers with one base.
  void expect_extra_base() { ++extra_bases_; }

 private:
  // Each list has a value for every machine.
  struct Commit {
    Term term;
    std::vector<WallTime> first_applied;
    std::vector<WallTime> leader_applied;  // By the leader of `term`, or else by the first leader.
    std::vector<unsigned> wall_jumps;      // Of each machine, when the entry was first applied.
  };
  struct Base {
    node::ObjectName name;
    std::size_t machine;
    std::uint64_t process;
    Term term;
    unsigned wall_jumps;  // Of that machine, when the base was stored.
  };
  // Where a leader can continue a history. A base may begin beyond the uploaded log, so its `start`
  // object counts only while the history has no log and no finished base.
  struct End {
    LogIndex index;
    TimePoint uploaded_at;
    bool is_start = true;
  };
  struct Cluster {
    std::optional<TimePoint> first_upload;
    LogIndex stored;                           // The furthest state in any object.
    LogIndex begun;                            // Where the last history began.
    std::map<std::string, End> ends;           // By history.
    std::map<std::string, LogIndex> log_ends;  // By history.
    std::vector<Base> bases;
    std::vector<node::ObjectName> parts;
    std::map<LogIndex, Commit> commits;
  };
  struct Writer {
    std::uint64_t process = 0;
    LogIndex first_index;
    LogIndex applied;
    LogIndex archived;  // In its status.
    WallTime latest_wall;
    std::optional<std::int64_t> wall_offset_ms;
    unsigned wall_jumps = 0;
    std::set<std::uint64_t> early_bases;  // Their `writer`, which a repeated upload keeps.
  };
  Writer& watch_clock(const Machine& machine);
  void note_commits(Cluster& cluster, const Machine& machine, LogIndex after,
                    std::span<const Machine* const> all);
  void check_new_history(TimePoint now, const Cluster& cluster, const Machine& machine);
  void check_order(TimePoint now, const Cluster& cluster, const node::ObjectName& base);
  void check_times(TimePoint now, const Cluster& cluster, const Machine& machine,
                   const node::ObjectName& name, const std::string& bytes);
  void check_base_is_due(TimePoint now, const Cluster& cluster, const Machine& machine,
                         const node::ObjectName& start);
  [[nodiscard]] bool is_excused_by_damage(std::string_view scope, LogIndex from,
                                          std::string_view deed);
  [[nodiscard]] bool was_damaged_young(const Cluster& cluster, const node::ObjectName& base,
                                       std::size_t machine) const;

  World& world_;
  Violations& violations_;
  const node::ArchivePolicy policy_;
  const ArchiveDamage& damage_;
  std::set<std::uint64_t> bases_after_damage_;  // The `writer` of those begun since the latest one.
  // For each damaged object, the latest retention cutoff of each machine before the damage, or 0
  // if its base did not exist yet.
  std::map<std::string, std::map<std::size_t, WallTime>> damage_cutoffs_;
  unsigned extra_bases_ = 0;
  std::map<std::string, Cluster> clusters_;
  std::set<std::string> histories_;
  std::map<std::size_t, Writer> writers_;
};

}  // namespace lockstep::sim
