#include "sim/features/archive/writer_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "node/archive/catalog.h"
#include "sim/clients/full_disks.h"
#include "sim/features/archive/late_appends.h"
#include "sim/features/causes/error_judge.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// A listing may lack an object that is younger than this.
constexpr Duration kListedWithin = seconds(5);

std::string cluster_of_object(const node::ObjectName& name) {
  return name.history.substr(0, name.history.find('-'));
}

std::string cluster_of_machine(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  return to_string(core.membership_at(core.commit()).cluster);
}

Term term_of_machine(const Machine& machine) {
  return machine.running() ? machine.node().core().term() : Term{};
}

}  // namespace

ArchiveWriterOracle::ArchiveWriterOracle(World& world, const node::ArchivePolicy& policy,
                                         const ArchiveDamage& damage)
    : world_(world), violations_(world.violations()), policy_(policy), damage_(damage) {}

// A leader that finds a damaged object writes a new base, or starts a new history. It looks only at
// the marks, and at the objects from the newest base on, which begins at `from`.
bool ArchiveWriterOracle::is_excused_by_damage(std::string_view scope, LogIndex from,
                                               std::string_view deed) {
  if (!(damage_.touches(scope, from) || damage_.has_mark()) || !excluded("damaged archives"))
    return false;
  world_.part<ErrorJudge>().judge(
      {.kind = ErrorKind::archive_rewrite, .text = deed, .since = world_.now()});
  return true;
}

ArchiveWriterOracle::Writer& ArchiveWriterOracle::watch_clock(const Machine& machine) {
  Writer& writer = writers_[machine.number()];
  const WallTime wall = machine.clock().wall();
  const std::int64_t offset =
      wall.unix_ms - ((machine.clock().now() - TimePoint{}) / milliseconds(1));
  if (!writer.wall_offset_ms) writer.wall_offset_ms = offset;
  if (std::abs(offset - *writer.wall_offset_ms) > 1) {
    ++writer.wall_jumps;
    writer.wall_offset_ms = offset;
  }
  writer.latest_wall = std::max(writer.latest_wall, wall);
  return writer;
}

void ArchiveWriterOracle::after_step(TimePoint now, const Machine& machine,
                                     const node::ArchiveStatus& status,
                                     std::span<const Machine* const> all) {
  Writer& writer = watch_clock(machine);
  const LogIndex first = machine.node().core().first_index();
  const LogIndex applied = machine.node().applied();
  if (std::exchange(writer.process, machine.starts()) != machine.starts()) {
    writer.first_index = first;
    writer.applied = applied;
  }
  const bool is_new = !status.history.empty() && histories_.insert(status.history).second;
  const bool has_advanced = std::exchange(writer.archived, status.archived) < status.archived;
  if (!is_new && !has_advanced && first == writer.first_index && applied == writer.applied) return;
  Cluster& cluster = clusters_[cluster_of_machine(machine)];
  note_commits(cluster, machine, std::exchange(writer.applied, applied), all);
  if (is_new) {
    check_new_history(now, cluster, machine);
    cluster.begun = std::max(cluster.begun, status.archived);
  }
  if (has_advanced && status.history.starts_with(cluster_of_machine(machine))) {
    violations_.judged("archive is described wrongly");
    if (status.archived > std::max(cluster.stored, cluster.begun))
      violations_.report(now, "archive is described wrongly",
                         fmt::format("{} reports index {} as archived, but the archive ends at {}",
                                     machine.name(), status.archived.value, cluster.stored.value));
  }
  if (std::exchange(writer.first_index, first) == first || !cluster.first_upload) return;
  // A node that lacks room may compact entries that the archive lacks.
  if (policy_.backlog_bytes_max != UINT64_MAX &&
      excluded("archive gaps under a small backlog limit"))
    return;
  if (world_.trace().causes().has_lasted(CauseKind::full_disk, {machine.number()}, TimePoint{}) &&
      may_have_met_full_disk(world_, now) && excluded("archive gaps on a full disk"))
    return;
  // A leader need not know of an object for its first 5 s.
  if (now < *cluster.first_upload + kListedWithin && excluded("objects that a listing may lack"))
    return;
  violations_.judged("archive loses part of its window");
  if (first.prev() > std::max(cluster.stored, cluster.begun))
    violations_.report(now, "archive loses part of its window",
                       fmt::format("{} compacted its log through index {}, but the archive ends "
                                   "at {} and the disk has room",
                                   machine.name(), first.prev().value, cluster.stored.value));
}

void ArchiveWriterOracle::note_commits(Cluster& cluster, const Machine& machine, LogIndex after,
                                       std::span<const Machine* const> all) {
  const raft::Core& core = machine.node().core();
  std::vector<WallTime> walls;
  std::vector<unsigned> jumps;
  walls.reserve(all.size());
  jumps.reserve(all.size());
  for (const Machine* each : all) {
    jumps.push_back(watch_clock(*each).wall_jumps);
    walls.push_back(each->clock().wall());
  }
  for (LogIndex index = after.next(); index <= machine.node().applied(); index = index.next()) {
    const auto term = core.term_at(index);
    if (!term) continue;
    Commit& commit =
        cluster.commits.try_emplace(index, Commit{*term, walls, {}, jumps}).first->second;
    if (core.role() == raft::Role::leader && (commit.leader_applied.empty() || term == core.term()))
      commit.leader_applied = walls;
  }
}

void ArchiveWriterOracle::check_new_history(TimePoint now, const Cluster& cluster,
                                            const Machine& machine) {
  if (cluster.ends.empty()) return;
  const End& end = std::ranges::max_element(cluster.ends, {}, [](const auto& each) {
                     return each.second.index;
                   })->second;
  LogIndex newest_base;
  for (const Base& base : cluster.bases) newest_base = std::max(newest_base, base.name.first);
  if ((now < end.uploaded_at + kListedWithin && excluded("objects that a listing may lack")) ||
      end.index.next() < writers_[machine.number()].first_index ||
      end.index > machine.node().applied() ||
      is_excused_by_damage(cluster_of_machine(machine), newest_base,
                           "a leader starts a new history"))
    return;
  violations_.report(now, "archive loses part of its window",
                     fmt::format("{} started a new history, although its log continues the one "
                                 "that ends at index {}",
                                 machine.name(), end.index.value));
}

void ArchiveWriterOracle::uploaded(TimePoint now, const Machine& machine,
                                   const node::ObjectName& name, const std::string& bytes) {
  Cluster& cluster = clusters_[cluster_of_object(name)];
  if (!cluster.first_upload) cluster.first_upload = now;
  cluster.stored = std::max(cluster.stored, state_index(name));
  if (name.kind != node::ObjectKind::part) {
    End& end = cluster.ends[name.history];
    const bool is_start = name.kind == node::ObjectKind::start;
    if (std::pair(!is_start, state_index(name)) > std::pair(!end.is_start, end.index))
      end = {.index = state_index(name), .uploaded_at = now, .is_start = is_start};
  }
  // A late request can write a damaged object again.
  damage_cutoffs_.erase(to_string(name));
  if (name.kind == node::ObjectKind::part) cluster.parts.push_back(name);
  if (name.kind == node::ObjectKind::log) {
    LogIndex& end = cluster.log_ends[name.history];
    end = std::max(end, name.last);
    check_times(now, cluster, machine, name, bytes);
  }
  if (name.kind == node::ObjectKind::base) check_order(now, cluster, name);
  if (name.kind == node::ObjectKind::start) check_base_is_due(now, cluster, machine, name);
  if (name.kind == node::ObjectKind::start) bases_after_damage_.insert(name.writer);
  if (name.kind == node::ObjectKind::base && bases_after_damage_.contains(name.writer))
    world_.trace().causes().end(CauseKind::damaged_archive);
  if (name.kind == node::ObjectKind::base)
    cluster.bases.push_back({name, machine.number(), machine.starts(), term_of_machine(machine),
                             watch_clock(machine).wall_jumps});
}

// Objects count even if they have been deleted since. A base that no write overlaps needs no log.
void ArchiveWriterOracle::check_order(TimePoint now, const Cluster& cluster,
                                      const node::ObjectName& base) {
  std::set<std::uint64_t> parts;
  for (const node::ObjectName& part : cluster.parts)
    if (part.writer == base.writer && part.last <= base.last) parts.insert(part.part);
  const auto log = cluster.log_ends.find(base.history);
  const LogIndex end = log == cluster.log_ends.end() ? LogIndex{} : log->second;
  violations_.judged("archive has a gap");
  if (parts.size() < base.part || (base.first < base.last && end < base.last))
    violations_.report(now, "archive has a gap",
                       fmt::format("{} was stored after {} of its parts and the log up to index {}",
                                   to_string(base), parts.size(), end.value));
}

void ArchiveWriterOracle::check_times(TimePoint now, const Cluster& cluster, const Machine& machine,
                                      const node::ObjectName& name, const std::string& bytes) {
  const unsigned wall_jumps = watch_clock(machine).wall_jumps;
  const node::ArchivedLog log =
      decode_archived_log(name, node::decode_object(to_string(name), bytes).value()).value();
  if (!std::ranges::is_sorted(log.entries, {}, &node::ArchivedEntry::time))
    return violations_.report(
        now, "archive has a wrong time",
        fmt::format("the times of the entries go back inside {}", to_string(name)));
  for (LogIndex index = name.first; index <= name.last; index = index.next()) {
    const node::ArchivedEntry& entry = log.entries[index - name.first];
    const auto found = cluster.commits.find(index);
    if (found == cluster.commits.end() || found->second.term != entry.term ||
        found->second.leader_applied.empty())
      continue;
    // If the node's wall clock has jumped since the entry was first applied, the time that it
    // archives cannot be predicted. Restores by time are still checked.
    if (found->second.wall_jumps[machine.number()] != wall_jumps &&
        excluded("archive times after a clock jump"))
      continue;
    const WallTime first = found->second.first_applied[machine.number()];
    const WallTime last = found->second.leader_applied[machine.number()];
    violations_.judged("archive has a wrong time");
    if (first <= entry.time && entry.earliest <= last) continue;
    // The manual assumes that a message takes less than three election timeouts.
    if (first <= entry.time &&
        world_.part<LateAppends>().explain(index, entry.earliest, machine.number()) &&
        excluded("archive times after a late message"))
      continue;
    return violations_.report(
        now, "archive has a wrong time",
        fmt::format("{} says that entry {} was committed from {} to {}, but it was first applied "
                    "at {}, and by a leader at {}",
                    to_string(name), index.value, entry.earliest.unix_ms, entry.time.unix_ms,
                    first.unix_ms, last.unix_ms));
  }
}

void ArchiveWriterOracle::check_base_is_due(TimePoint now, const Cluster& cluster,
                                            const Machine& machine, const node::ObjectName& start) {
  Writer& writer = watch_clock(machine);
  if (cluster.bases.empty()) return;
  const Base& last = cluster.bases.back();
  if (last.name.history != start.history || last.name.writer == start.writer ||
      last.machine != machine.number() || last.process != machine.starts() ||
      last.term != term_of_machine(machine))
    return;
  violations_.judged("archive uploads in a loop");
  const Duration age = milliseconds(start.time.unix_ms - last.name.time.unix_ms);
  if (age < Duration::zero() || age + milliseconds(1) >= policy_.base_interval) return;
  if (last.wall_jumps != writer.wall_jumps && excluded("archive times after a clock jump")) return;
  // Once damage is repaired, the base may still have one of the causes below.
  if (world_.trace().causes().has_lasted(CauseKind::damaged_archive, {}, now) &&
      is_excused_by_damage(start.history, last.name.first,
                           "a leader starts a base before it is due"))
    return;
  // The request for the previous base may be a late one of an earlier term. A leader that finds
  // damage abandons a base that it has just stored. And a clock that was set back passes the time
  // of another cluster's announcement again.
  const std::size_t early_bases_max = 1 + extra_bases_ + damage_.count() + writer.wall_jumps;
  writer.early_bases.insert(start.writer);
  if (writer.early_bases.size() > early_bases_max || !excluded("one early base"))
    violations_.report(now, "archive uploads in a loop",
                       fmt::format("{} began another base {} ms after {}", machine.name(),
                                   age / milliseconds(1), to_string(last.name)));
}

void ArchiveWriterOracle::damaged(const std::string& name) {
  bases_after_damage_.clear();
  world_.trace().causes().begin(CauseKind::damaged_archive);
  // A second flip of a bit may undo the first.
  if (damage_cutoffs_.erase(name) != 0) return;
  const auto object = node::parse_object_name(name);
  if (!object) return;
  // No node reads a part back before its base exists, whatever its clock says.
  const bool is_published =
      std::ranges::any_of(clusters_[cluster_of_object(*object)].bases,
                          [&](const Base& base) { return base.name.writer == object->writer; });
  for (const auto& [number, writer] : writers_)
    damage_cutoffs_[name][number] = WallTime{
        is_published ? writer.latest_wall.unix_ms - (policy_.retention / milliseconds(1)) : 0};
}

// A leader reads a base back only once it is older than the cutoff, so later damage may go
// unnoticed. A part has several copies if another leader finished the base.
bool ArchiveWriterOracle::was_damaged_young(const Cluster& cluster, const node::ObjectName& base,
                                            std::size_t machine) const {
  if (damage_cutoffs_.empty()) return false;
  const auto is_lost = [&](const node::ObjectName& object) {
    const auto found = damage_cutoffs_.find(to_string(object));
    return found != damage_cutoffs_.end() && found->second.contains(machine) &&
           found->second.at(machine) < base.time;
  };
  std::set<std::uint64_t> intact;
  for (const node::ObjectName& part : cluster.parts)
    if (part.writer == base.writer && part.part < base.part && !is_lost(part))
      intact.insert(part.part);
  return is_lost(base) || intact.size() < base.part;
}

void ArchiveWriterOracle::deleted(TimePoint now, const Machine& machine,
                                  const node::ObjectName& name) {
  const WallTime cutoff{watch_clock(machine).latest_wall.unix_ms -
                        (policy_.retention / milliseconds(1))};
  violations_.judged("archive loses part of its window");
  const Cluster& cluster = clusters_[cluster_of_object(name)];
  if (std::ranges::any_of(cluster.bases, [&](const Base& base) {
        if (base.name.time > cutoff || was_damaged_young(cluster, base.name, machine.number()))
          return false;
        if (name.kind == node::ObjectKind::log) return name.last <= base.name.first;
        return name.writer != base.name.writer &&
               std::pair(name.first, name.time) < std::pair(base.name.first, base.name.time);
      }))
    return;
  violations_.report(now, "archive loses part of its window",
                     fmt::format("{} deleted {}, although no later intact base is older than {}",
                                 machine.name(), to_string(name), cutoff.unix_ms));
}

void ArchiveWriterOracle::drained(TimePoint now, const Machine& machine, LogIndex applied) {
  violations_.judged("archive loses part of its window");
  const LogIndex stored = clusters_[cluster_of_machine(machine)].stored;
  if (stored < applied)
    violations_.report(now, "archive loses part of its window",
                       fmt::format("{} would stop at index {}, but the archive ends at {}",
                                   machine.name(), applied.value, stored.value));
}

}  // namespace lockstep::sim
