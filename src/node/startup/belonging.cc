#include "node/startup/belonging.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/bugs.h"
#include "node/startup/recovery.h"
#include "raft/well_formed.h"
#include "storage/inventory.h"
#include "storage/meta/at_rest.h"

namespace lockstep::node {
namespace {

std::unexpected<Error> cannot_go_on(std::string why) {
  return fail(Errc::refused,
              std::move(why) + std::string(storage::kWayOut) +
                  ". If no other node has the data, force a recovery with raft/peers.json, or "
                  "create a new data directory from db.sqlite with `lockstep import`");
}

Status check_newest(const storage::Replayed& log, storage::SegmentMark newest) {
  const std::string name = storage::segment_name(newest.sequence);
  if (log.segments.back().header.sequence < newest.sequence)
    return cannot_go_on(
        "the data directory has no file \"" + name +
        "\", which held the newest entries that this node acknowledged: restore it if you can");
  for (const storage::Segment& segment : log.segments)
    if (segment.header.sequence == newest.sequence && segment.header.salt != newest.salt)
      return cannot_go_on(
          "the files \"" + name +
          "\" and \"vote\" come from different data directories: restore the right one if you can");
  const storage::Segment& last = log.segments.back();
  if (last.header.sequence == newest.sequence && last.file_bytes < newest.file_bytes)
    return cannot_go_on(
        "the file \"" + name + "\" has only " + std::to_string(last.file_bytes) + " of its " +
        std::to_string(newest.file_bytes) +
        " bytes, so acknowledged entries may be missing: restore the complete file if you can");
  return {};
}

Status check_commit_mark(const storage::Replayed& log) {
  const std::optional<storage::CommitMark>& mark = log.commit_mark;
  const storage::SegmentHeader& newest = log.segments.back().header;
  const LogIndex last = log.map.last().index;
  if (!mark || mark->salt != newest.salt || mark->index <= last ||
      LOCKSTEP_BUG(commit_mark_ignored))
    return {};
  const std::string loss = "the end of the file \"" + storage::segment_name(newest.sequence) +
                           "\" is lost: the Raft log ends at index " + to_string(last) +
                           ", but this node had committed index " + to_string(mark->index) +
                           ". Check the disk";
  if (mark->sole_membership.empty()) return cannot_go_on(loss);
  return fail(Errc::refused,
              loss +
                  ". If an archive or a backup has these writes, start on an empty data directory "
                  "with -auto-restore FILE. To start without them, delete the file " +
                  std::string(storage::kCommitMarkName));
}

Status check_terms(const raft::Recovered& log) {
  if (log.terms.empty()) return {};
  // A single frame could take a node of 0.1.0 to the last term of all.
  if (log.terms.back() > raft::kTermMax)
    return fail(Errc::refused, "the Raft log has term " + to_string(log.terms.back()) +
                                   ", above the maximum of 2^62, probably from a forged or corrupt "
                                   "peer message. No leader can be elected" +
                                   std::string(storage::kWayOut));
  return {};
}

// Whether it has all that it promised others.
Status check_memory(const storage::Replayed& log, const storage::VoteAtRest& vote) {
  if (!vote.untouched) TRY(check_newest(log, vote.newest));
  TRY(check_commit_mark(log));
  if (!log.recovered.terms.empty() && log.recovered.terms.back() > vote.term)
    return cannot_go_on("the Raft log has term " + to_string(log.recovered.terms.back()) +
                        " but the file \"vote\" only term " + to_string(vote.term) +
                        ", so that file is an older copy");
  if (vote.forgot_in == newest_membership(log.recovered).cluster)
    return cannot_go_on(
        "this node had lost part of its Raft log or its vote when it was started with "
        "raft/peers.json, and that recovery never took effect");
  return {};
}

std::unexpected<Error> database_of_another_cluster(const std::string& because) {
  return fail(Errc::refused,
              "the database (db.sqlite, manifest) does not match the Raft log: it comes from "
              "another cluster (" +
                  because + "). Restore the right files if you can" +
                  std::string(storage::kWayOut));
}

// What was applied is committed, and stays in the log as it is. Two clusters do not come to the
// same terms (raft::Options::first_term_jump_max).
Status check_database(const raft::Recovered& log, const storage::DurableState& durable) {
  const bool grew_here = durable.index > LogIndex{} && durable.image_membership.empty();
  if (!grew_here) return {};
  TRY(check_reach(log, durable.index));
  if (log_holds(log, {durable.index, durable.term})) return {};
  return database_of_another_cluster("its entry " + to_string(durable.index) + " has term " +
                                     to_string(durable.term));
}

// An image takes the place of the log that does not lead to it, so it must be of a cluster that
// this folder knows. One from before the node was let in may have any name that the cluster had.
Status check_image(const raft::Recovered& log, const storage::VoteAtRest& vote,
                   const storage::DurableState& durable) {
  if (durable.image_membership.empty() || durable.index < vote.fence.index) return {};
  const auto members = raft::decode_membership(durable.image_membership);
  if (!members || members->cluster.is_nil()) return {};
  std::vector<ClusterId> known{vote.cluster.id, vote.cluster.recovered_from,
                               log.base_membership.cluster};
  for (const auto& [index, logged] : log.memberships) known.push_back(logged.cluster);
  if (std::ranges::all_of(known, &ClusterId::is_nil) ||
      std::ranges::find(known, members->cluster) != known.end() ||
      is_name_by_recovery(vote.cluster.recovery, members->cluster))
    return {};
  return database_of_another_cluster(to_string(members->cluster));
}

// A snapshot that was just installed may be ahead of the log.
Status check_version(const raft::Recovered& log, const storage::DurableState& durable,
                     wire::VersionRange supported) {
  const raft::Membership& logged = newest_membership(log);
  const auto installed = raft::decode_membership(durable.image_membership);
  const bool is_ahead = installed && version_of(*installed) > version_of(logged);
  return check_stored_version(is_ahead ? *installed : logged, supported);
}

}  // namespace

// Entries are applied only when they are durable here, and forgotten only when the database is.
Status check_reach(const raft::Recovered& log, LogIndex durable) {
  const LogIndex last = log.base.index + log.terms.size();
  if (durable >= log.base.index && durable <= last) return {};
  // Others can bring a database up to date; what a log has promised, they cannot.
  return fail(durable > last ? Errc::refused : Errc::corrupt,
              "the database (manifest) is at index " + to_string(durable) +
                  (durable > last
                       ? " but the raft log (log-...) ends at " + to_string(last)
                       : " but the raft log (log-...) begins after " + to_string(log.base.index)) +
                  ": one of them is an older copy; restore the right one if you can" +
                  std::string(storage::kWayOut));
}

Result<OwnLog> read_log_that_belongs(env::Disk& disk, const NodeOptions& options,
                                     const storage::DurableState& durable) {
  auto vote = storage::look_at_vote(disk);
  if (!vote && vote.error().code != Errc::not_found) return std::unexpected(vote.error());
  if (!vote) vote = storage::VoteAtRest{.owner = options.self, .term = {}, .newest = {}};
  if (const Status own = storage::check_owner(vote->owner, options.self); !own)
    return fail(own.error().code, "vote file: " + own.error().text);
  auto log = storage::replay_log(disk, storage::covered_by(durable));
  if (log && log->damage) log = std::unexpected(Error(*log->damage));
  if (!log) return fail(log.error().code, "raft log: " + log.error().text);
  TRY(check_version(log->recovered, durable, options.versions));
  if (log->segments.empty()) return OwnLog{std::move(*log)};
  TRY(check_terms(log->recovered));
  const Status remembers = check_memory(*log, *vote);
  if (!options.recover_members) TRY(remembers);
  // Such a file does nothing twice, and so makes up for no later loss.
  if (!remembers && took_effect(vote->cluster, newest_membership(log->recovered).cluster) &&
      vote->cluster.recovery == name_among(*options.recover_members))
    return fail(Errc::refused,
                "this node has lost part of its Raft log since raft/peers.json took effect" +
                    std::string(storage::kWayOut) +
                    ". If no other node has the data, delete the file \"vote\" and repeat the "
                    "recovery with raft/peers.json");
  TRY(check_database(log->recovered, durable));
  TRY(check_image(log->recovered, *vote, durable));
  return OwnLog{std::move(*log), !remembers};
}

}  // namespace lockstep::node
