#include "base/bugs.h"

#include <array>

namespace lockstep {
namespace {

struct Row {
  Bug bug;
  std::string_view name;
  std::string_view story;
};

constexpr std::array kRows{
    Row{Bug::commit_older_term, "commit_older_term",
        "the leader commits an entry of an older term by counting replicas"},
    Row{Bug::vote_not_persisted, "vote_not_persisted",
        "the term and vote are never written to disk"},
    Row{Bug::vote_before_sync, "vote_before_sync", "a vote is granted before it is durable"},
    Row{Bug::append_ack_before_sync, "append_ack_before_sync",
        "a follower acknowledges entries before they are durable"},
    Row{Bug::leader_counts_unsynced, "leader_counts_unsynced",
        "the leader counts its own copy of an entry before syncing it"},
    Row{Bug::truncate_matching, "truncate_matching",
        "a delayed AppendEntries truncates matching entries"},
    Row{Bug::keep_conflicting_tail, "keep_conflicting_tail",
        "a follower keeps log entries that conflict with the leader's"},
    Row{Bug::vote_by_index_only, "vote_by_index_only",
        "a voter compares logs by last index and ignores the term"},
    Row{Bug::stale_vote_counted, "stale_vote_counted",
        "a candidate counts a vote from an older term"},
    Row{Bug::pre_vote_frees_vote, "pre_vote_frees_vote",
        "granting a pre-vote clears the voter's vote"},
    Row{Bug::read_without_quorum, "read_without_quorum",
        "a linearizable read skips the ReadIndex quorum round"},
    Row{Bug::read_before_own_commit, "read_before_own_commit",
        "the leader issues a read index before committing an entry of its term"},
    Row{Bug::change_before_own_commit, "change_before_own_commit",
        "the leader changes membership before committing an entry of its term"},
    Row{Bug::config_on_commit_only, "config_on_commit_only",
        "a membership change takes effect at commit instead of at append"},
    Row{Bug::two_changes_at_once, "two_changes_at_once",
        "a membership change starts while an earlier one is uncommitted"},
    Row{Bug::reset_removes_log_first, "reset_removes_log_first",
        "a log reset removes the old log before the new one is durable"},
    Row{Bug::applied_apart_from_data, "applied_apart_from_data",
        "the applied index is not stored atomically with the data"},
    Row{Bug::failed_but_proposed, "failed_but_proposed",
        "a write that may still commit is reported as failed"},
    Row{Bug::stamps_go_back, "stamps_go_back",
        "entry timestamps follow a wall clock that jumps backwards"},
    Row{Bug::torn_tail_accepted, "torn_tail_accepted", "log recovery accepts a torn last batch"},
    Row{Bug::middle_corruption_cut, "middle_corruption_cut",
        "log recovery treats a corrupt batch in the middle as the end of the log"},
    Row{Bug::lost_change_not_covered, "lost_change_not_covered",
        "a snapshot cannot repair a log that lost a membership change"},
    Row{Bug::sync_error_ignored, "sync_error_ignored", "a failed sync is treated as successful"},
    Row{Bug::learner_counted, "learner_counted", "a learner counts towards the commit quorum"},
    Row{Bug::compact_above_durable, "compact_above_durable",
        "log compaction drops entries that are not yet durable in the database"},
    Row{Bug::vote_after_lost_disk, "vote_after_lost_disk",
        "a member that lost its disk votes before it has caught up"},
    Row{Bug::ack_of_lost_disk, "ack_of_lost_disk",
        "an acknowledgement sent before a disk loss counts for the rejoined member"},
    Row{Bug::wal_not_synced, "wal_not_synced", "a snapshot is recorded without syncing the WAL"},
    Row{Bug::main_not_synced, "main_not_synced",
        "a checkpoint completes without syncing the database file"},
    Row{Bug::partial_checkpoint_done, "partial_checkpoint_done",
        "a checkpoint left partial by readers is treated as complete"},
    Row{Bug::install_without_sync, "install_without_sync",
        "a snapshot is installed before its files are durable"},
    Row{Bug::image_label_of_file, "image_label_of_file",
        "a snapshot's length includes a partial page left by a full disk"},
    Row{Bug::log_let_go_with_image, "log_let_go_with_image",
        "the log after a snapshot is retained only during the transfer"},
    Row{Bug::repair_timer_lost, "repair_timer_lost",
        "a repair stops retrying if its timer fires during a disk job"},
    Row{Bug::page_sums_ignored, "page_sums_ignored", "a page that fails its checksum is served"},
    Row{Bug::sums_after_manifest, "sums_after_manifest",
        "page checksums are synced after the manifest that refers to them"},
    Row{Bug::ack_before_commit, "ack_before_commit",
        "a write is acknowledged before it is committed"},
    Row{Bug::forward_retried, "forward_retried",
        "a forwarded write with an unknown outcome is sent again"},
    Row{Bug::dirty_read, "dirty_read", "uncommitted entries are applied, so reads can see them"},
    Row{Bug::foreign_frames_believed, "foreign_frames_believed",
        "messages from another cluster are accepted"},
    Row{Bug::founding_forgotten, "founding_forgotten",
        "a restart ends the probation of a node that bootstrapped alone"},
    Row{Bug::copies_believed, "copies_believed",
        "a second node with a duplicate node ID is accepted"},
    Row{Bug::version_ignored_at_join, "version_ignored_at_join",
        "a node that does not support the cluster version may join"},
    Row{Bug::version_raised_unconfirmed, "version_raised_unconfirmed",
        "the cluster version is raised although a member did not respond"},
    Row{Bug::new_format_too_early, "new_format_too_early",
        "a node uses the formats of a cluster version before that version is committed"},
    Row{Bug::stale_leader_admits, "stale_leader_admits",
        "a leader accepts a join without confirming its leadership"},
    Row{Bug::removed_is_promoted, "removed_is_promoted",
        "a queued promotion makes a removed node a voter"},
    Row{Bug::removal_from_belief, "removal_from_belief",
        "a removal is reported as done based on an uncommitted membership"},
    Row{Bug::lost_tail_ignored, "lost_tail_ignored",
        "the leader keeps counting a follower whose log has regressed"},
    Row{Bug::answers_by_membership, "answers_by_membership",
        "replies go to the address in the membership instead of the sender's"},
    Row{Bug::promotion_forgotten, "promotion_forgotten",
        "a joining node stops retrying before its promotion is committed"},
    Row{Bug::held_elections_leak, "held_elections_leak",
        "a bootstrapping node that hears a leader never starts an election again"},
    Row{Bug::hung_disk_leads, "hung_disk_leads", "a leader whose disk hangs does not step down"},
    Row{Bug::ready_before_voter, "ready_before_voter",
        "a joining node reports ready before it is a voter"},
    Row{Bug::schema_not_reloaded, "schema_not_reloaded",
        "readers keep planning queries with the statistics from before an ANALYZE"},
    Row{Bug::replica_applies_differently, "replica_applies_differently",
        "a replica that applies two entries at once loses the second one's change of a page"},
    Row{Bug::leader_is_right, "leader_is_right",
        "a node marks itself corrupt if it differs from the leader, even with the majority"},
    Row{Bug::ready_behind_image, "ready_behind_image",
        "a node reports ready after installing a snapshot, before it has caught up"},
    Row{Bug::former_member_believed, "former_member_believed",
        "messages of a removed node count for the new member with its ID"},
    Row{Bug::removal_not_judged_again, "removal_not_judged_again",
        "a queued removal proceeds although it would now cost the quorum"},
    Row{Bug::room_ignored, "room_ignored",
        "entries carry no disk quota, so one may need more space than any node has"},
    Row{Bug::recovery_by_majority, "recovery_by_majority",
        "a forced recovery needs only a majority of the nodes in raft/peers.json"},
    Row{Bug::late_join_believed, "late_join_believed",
        "a delayed join request adds a removed node again"},
    Row{Bug::failed_transaction_kept, "failed_transaction_kept",
        "a failed transaction keeps the statements before the failure"},
    Row{Bug::judge_skips_nil_reads, "judge_skips_nil_reads",
        "the linearizability checker ignores reads that found no value"},
    Row{Bug::judge_forgets_acks, "judge_forgets_acks",
        "the read level checker ignores which writes were acknowledged"},
    Row{Bug::judge_skips_empty_lists, "judge_skips_empty_lists",
        "the transaction checker ignores reads of an empty list"},
    Row{Bug::unmatched_committed, "unmatched_committed",
        "a follower commits entries that it has not matched with the leader"},
    Row{Bug::unmatched_acknowledged, "unmatched_acknowledged",
        "a follower acknowledges entries that it has not matched with the leader"},
    Row{Bug::vote_by_commit, "vote_by_commit",
        "a voter compares a candidate's log with its commit index, not its last entry"},
    Row{Bug::half_elects, "half_elects", "half of an even number of voters can elect a leader"},
    Row{Bug::read_before_applied, "read_before_applied",
        "a linearizable read does not wait for its read index to be applied"},
    Row{Bug::late_index_believed, "late_index_believed",
        "a follower read uses the read index from an earlier request"},
    Row{Bug::doubled_forward_served, "doubled_forward_served",
        "a forwarded request that the network duplicates is executed twice"},
    Row{Bug::answer_of_another_entry, "answer_of_another_entry",
        "a write gets the result of a different entry at the same index"},
    Row{Bug::undecided_refused, "undecided_refused",
        "a leader that steps down rejects writes that may still commit"},
    Row{Bug::segment_name_not_synced, "segment_name_not_synced",
        "the directory is not synced after a log segment is created"},
    Row{Bug::segments_share_salt, "segments_share_salt",
        "log segments share a salt, so old batches in a recycled file look valid"},
    Row{Bug::state_kept_once, "state_kept_once",
        "the vote and manifest files are written to one slot instead of two"},
    Row{Bug::wal_not_guarded, "wal_not_guarded",
        "the WAL is reset while the manifest still refers to its frames"},
    Row{Bug::image_not_pinned, "image_not_pinned",
        "a checkpoint modifies the database while it is being sent as a snapshot"},
    Row{Bug::image_of_newest_members, "image_of_newest_members",
        "a snapshot carries the latest membership instead of that at its index"},
    Row{Bug::counters_forgotten, "counters_forgotten",
        "last_insert_rowid() and changes() are reset by a restart"},
    Row{Bug::strong_read_unordered, "strong_read_unordered",
        "a strong read does not go through the log"},
    Row{Bug::votes_twice, "votes_twice", "a voter grants more than one vote in a term"},
    Row{Bug::state_not_synced, "state_not_synced",
        "the vote and manifest files are written but not synced"},
    Row{Bug::write_error_ignored, "write_error_ignored",
        "a failed log write is treated as successful"},
    Row{Bug::log_not_synced, "log_not_synced", "log batches are written but not synced"},
    Row{Bug::keys_forgotten, "keys_forgotten",
        "a request retried with its idempotency key is executed again"},
    Row{Bug::batch_renumbered, "batch_renumbered",
        "a retried batch of queued writes gets a new sequence number"},
    Row{Bug::leads_alone, "leads_alone", "a leader without a quorum does not step down"},
    Row{Bug::freshness_ignored, "freshness_ignored", "reads ignore the freshness parameter"},
    Row{Bug::lag_ignored, "lag_ignored", "reads ignore the freshness_strict parameter"},
    Row{Bug::keys_left_by_load, "keys_left_by_load",
        "a restore discards the stored results of idempotency keys"},
    Row{Bug::snapshot_inside_run, "snapshot_inside_run",
        "a snapshot names an index inside an unfinished large transaction"},
    Row{Bug::executor_opens_early, "executor_opens_early",
        "a new leader executes writes before it has applied the entries of earlier terms"},
    Row{Bug::executor_outlives_term, "executor_outlives_term",
        "a leader keeps its executor when it steps down, and uses it in its next term"},
    Row{Bug::unchanged_result_unconfirmed, "unchanged_result_unconfirmed",
        "a write that changed no row is answered without waiting for a commit"},
    Row{Bug::run_visible_early, "run_visible_early",
        "readers see the pages of a large transaction before its commit entry"},
    Row{Bug::abandoned_run_reused, "abandoned_run_reused",
        "diffs are applied to the pages of an abandoned large transaction"},
    Row{Bug::statements_replicated, "statements_replicated",
        "the leader logs the SQL of a write, so that replicas would have to execute it"},
    Row{Bug::rolled_back_rows_logged, "rolled_back_rows_logged",
        "free pages with rows of a rolled-back transaction go into the log"},
    Row{Bug::keys_expire_early, "keys_expire_early",
        "old idempotency keys expire although they are among the newest"},
    Row{Bug::dns_minority_joined, "dns_minority_joined",
        "a new node joins any cluster that one DNS record leads to"},
    Row{Bug::dns_silence_ignored, "dns_silence_ignored",
        "new nodes bootstrap a cluster although some addresses in DNS do not reply"},
    Row{Bug::key_timeout_wins, "key_timeout_wins",
        "a node bootstraps after its request to create the discovery key timed out"},
    Row{Bug::key_owner_bootstraps, "key_owner_bootstraps",
        "a leader that lost its disk bootstraps again because the discovery key names it"},
};

}  // namespace

std::string_view bug_name(Bug bug) {
  for (const auto& row : kRows)
    if (row.bug == bug) return row.name;
  return "none";
}

std::optional<Bug> bug_from_name(std::string_view name) {
  for (const auto& row : kRows)
    if (row.name == name) return row.bug;
  return std::nullopt;
}

std::string_view bug_story(Bug bug) {
  for (const auto& row : kRows)
    if (row.bug == bug) return row.story;
  return "";
}

std::vector<Bug> all_bugs() {
  std::vector<Bug> bugs;
  for (const auto& row : kRows) bugs.push_back(row.bug);
  return bugs;
}

#ifdef LOCKSTEP_SIMULATION
namespace {
Bug switched_on = Bug::none;
}
void switch_bug_on(Bug bug) {
  switched_on = bug;
}
bool bug_is_on(Bug bug) {
  return switched_on == bug;
}
#endif

}  // namespace lockstep
