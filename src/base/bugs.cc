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
        "M1  commit by counting replicas of an older term"},
    Row{Bug::vote_not_persisted, "vote_not_persisted", "M2  term and vote are never written"},
    Row{Bug::vote_before_sync, "vote_before_sync", "M3  vote reply sent before it is durable"},
    Row{Bug::append_ack_before_sync, "append_ack_before_sync",
        "M4  append acknowledged before it is durable"},
    Row{Bug::leader_counts_unsynced, "leader_counts_unsynced",
        "M5  leader counts itself before its own sync"},
    Row{Bug::truncate_matching, "truncate_matching",
        "M6  follower truncates matching entries on an old append"},
    Row{Bug::keep_conflicting_tail, "keep_conflicting_tail",
        "M7  follower keeps a conflicting tail"},
    Row{Bug::vote_by_index_only, "vote_by_index_only",
        "M9  election rule compares the index alone"},
    Row{Bug::stale_vote_counted, "stale_vote_counted", "M10 a vote of an older term is counted"},
    Row{Bug::pre_vote_frees_vote, "pre_vote_frees_vote",
        "M11 a granted pre-vote makes the voter forget its vote"},
    Row{Bug::read_without_quorum, "read_without_quorum",
        "M13 linearizable read without a quorum round"},
    Row{Bug::read_before_own_commit, "read_before_own_commit",
        "M14 read index before an entry of this term is committed"},
    Row{Bug::change_before_own_commit, "change_before_own_commit",
        "M18 membership change before an own-term commit"},
    Row{Bug::config_on_commit_only, "config_on_commit_only",
        "M19 configuration used only once committed"},
    Row{Bug::two_changes_at_once, "two_changes_at_once",
        "    members are changed while an earlier change is not committed"},
    Row{Bug::reset_removes_log_first, "reset_removes_log_first",
        "M23 a log reset removes the old log before the new one is durable"},
    Row{Bug::applied_apart_from_data, "applied_apart_from_data",
        "M25 applied index stored apart from the data"},
    Row{Bug::failed_but_proposed, "failed_but_proposed",
        "M28 client told 'failed' for a write that may commit"},
    Row{Bug::random_not_seeded, "random_not_seeded", "M29 SQL random() differs between replicas"},
    Row{Bug::stamps_go_back, "stamps_go_back", "    entries are stamped by a clock that jumps"},
    Row{Bug::torn_tail_accepted, "torn_tail_accepted", "M30 torn tail batch accepted"},
    Row{Bug::middle_corruption_cut, "middle_corruption_cut",
        "M31 bad batch in the middle taken for the end of the log"},
    Row{Bug::lost_change_not_covered, "lost_change_not_covered",
        "    a log that lost a membership change is beyond an image's help"},
    Row{Bug::sync_error_ignored, "sync_error_ignored", "M32 a failed sync is taken for done"},
    Row{Bug::learner_counted, "learner_counted", "M39 commit counts a member that does not vote"},
    Row{Bug::compact_above_durable, "compact_above_durable",
        "M44 the log forgets entries above the durable index of the database"},
    Row{Bug::vote_after_lost_disk, "vote_after_lost_disk",
        "    a member that lost its disk votes as if it had not"},
    Row{Bug::ack_of_lost_disk, "ack_of_lost_disk",
        "    what a member acknowledged before it lost its disk counts for the one that replaces "
        "it"},
    Row{Bug::wal_not_synced, "wal_not_synced",
        "    durable point without a sync of the write-ahead log"},
    Row{Bug::main_not_synced, "main_not_synced",
        "    checkpoint complete without a sync of the main file"},
    Row{Bug::partial_checkpoint_done, "partial_checkpoint_done",
        "    a checkpoint that readers made partial is taken for complete"},
    Row{Bug::install_without_sync, "install_without_sync",
        "M23 an image is installed before its files are durable"},
    Row{Bug::image_label_of_file, "image_label_of_file",
        "    an image is as long as its file, though a full disk cut a page off"},
    Row{Bug::log_let_go_with_image, "log_let_go_with_image",
        "    the log above an image is kept only while pieces are asked for"},
    Row{Bug::repair_timer_lost, "repair_timer_lost",
        "    a repair asks no more once its timer has met a job under way"},
    Row{Bug::page_sums_ignored, "page_sums_ignored",
        "    a page that does not match its checksum is served"},
    Row{Bug::sums_after_manifest, "sums_after_manifest",
        "    page checksums synced after the manifest that names them"},
    Row{Bug::ack_before_commit, "ack_before_commit",
        "M48 write acknowledged before it is committed"},
    Row{Bug::forward_retried, "forward_retried", "M49 a forwarded write is sent twice"},
    Row{Bug::dirty_read, "dirty_read", "    reads see entries that are not committed yet"},
    Row{Bug::foreign_frames_believed, "foreign_frames_believed",
        "    a frame of another cluster is taken for one of the own"},
    Row{Bug::founding_forgotten, "founding_forgotten",
        "    who founded alone is sure of its place once it is restarted"},
    Row{Bug::copies_believed, "copies_believed",
        "    a node is heeded wherever it speaks from, two of one name too"},
    Row{Bug::fingerprint_ignored, "fingerprint_ignored",
        "    a node whose program makes other bytes of an entry is let in"},
    Row{Bug::stale_leader_admits, "stale_leader_admits",
        "    a node is let in by one that has not proven that it leads"},
    Row{Bug::removed_is_promoted, "removed_is_promoted",
        "    a promotion that waits makes a removed node a voter"},
    Row{Bug::removal_from_belief, "removal_from_belief",
        "    'removed' is answered from a membership that is not committed"},
    Row{Bug::lost_tail_ignored, "lost_tail_ignored",
        "    a member that lost what it had acknowledged is refused for ever, and counts"},
    Row{Bug::answers_by_membership, "answers_by_membership",
        "    answers go to the address that the log knows, not to where the question came from"},
    Row{Bug::promotion_forgotten, "promotion_forgotten",
        "    a joiner stops asking once it sees itself a voter, committed or not"},
    Row{Bug::held_elections_leak, "held_elections_leak",
        "    a founder that hears a leader never calls an election again"},
    Row{Bug::hung_disk_leads, "hung_disk_leads", "    a leader whose disk hangs leads on"},
    Row{Bug::ready_before_voter, "ready_before_voter",
        "    a joiner says ready before it is the voter it asked to be"},
    Row{Bug::schema_not_reloaded, "schema_not_reloaded",
        "    what the planner knew of indexes and statistics that are gone lives on in memory"},
    Row{Bug::replica_applies_differently, "replica_applies_differently",
        "    one replica makes something else of an entry than the others"},
    Row{Bug::leader_is_right, "leader_is_right",
        "    whoever differs from the leader takes itself for damaged, though a majority agrees"},
    Row{Bug::ready_behind_image, "ready_behind_image",
        "    a node says ready once it has applied what its image held"},
    Row{Bug::former_member_believed, "former_member_believed",
        "    a node that was removed speaks for the one that has its id now"},
    Row{Bug::removal_not_judged_again, "removal_not_judged_again",
        "    a change that had to wait is made though it takes away the majority by then"},
    Row{Bug::room_ignored, "room_ignored",
        "    an entry may need more of the disk than any node has"},
    Row{Bug::recovery_by_majority, "recovery_by_majority",
        "    a majority of those that raft/peers.json names elects who goes on"},
    Row{Bug::late_join_believed, "late_join_believed",
        "    a node that was removed is let in by what it asked before that, and which came late"},
    Row{Bug::rough_budget_final, "rough_budget_final",
        "    what a batch counts roughly decides what becomes of an entry"},
    Row{Bug::failed_transaction_kept, "failed_transaction_kept",
        "    of a transaction that fails, what came before the failure stays"},
    Row{Bug::judge_skips_nil_reads, "judge_skips_nil_reads",
        "    the judge of registers takes \"nothing there\" for \"not known\""},
    Row{Bug::judge_forgets_acks, "judge_forgets_acks",
        "    the judge of read levels does not ask what was acknowledged"},
    Row{Bug::judge_skips_empty_lists, "judge_skips_empty_lists",
        "    the judge of transactions learns nothing from an empty list"},
    Row{Bug::unmatched_committed, "unmatched_committed",
        "    a follower takes entries for committed that its leader may not have"},
    Row{Bug::unmatched_acknowledged, "unmatched_acknowledged",
        "    a follower acknowledges all of its log, not what its leader has shown"},
    Row{Bug::vote_by_commit, "vote_by_commit",
        "    a candidate needs only what the voter knows to be committed"},
    Row{Bug::half_elects, "half_elects", "    half of an even number of votes is enough to lead"},
    Row{Bug::read_before_applied, "read_before_applied",
        "    a linearizable read does not wait until its index is applied"},
    Row{Bug::late_index_believed, "late_index_believed",
        "    a late answer to an earlier ask tells a read what to wait for"},
    Row{Bug::doubled_forward_served, "doubled_forward_served",
        "    a forwarded request that the network doubles is served twice"},
    Row{Bug::answer_of_another_entry, "answer_of_another_entry",
        "    a write is answered with what another one at its index did"},
    Row{Bug::undecided_refused, "undecided_refused",
        "M28 who stops leading refuses writes that may still be committed"},
    Row{Bug::segment_name_not_synced, "segment_name_not_synced",
        "    a new log segment's name is not durable"},
    Row{Bug::segments_share_salt, "segments_share_salt",
        "    what an earlier use of a log file left passes for batches"},
    Row{Bug::state_kept_once, "state_kept_once", "    vote and manifest are kept in one copy only"},
    Row{Bug::wal_not_guarded, "wal_not_guarded",
        "    the write-ahead file starts again while the manifest names its frames"},
    Row{Bug::image_not_pinned, "image_not_pinned",
        "    a checkpoint changes the database while an image of it is sent"},
    Row{Bug::image_of_newest_members, "image_of_newest_members",
        "M20 an image comes with members that are not committed"},
    Row{Bug::counters_forgotten, "counters_forgotten",
        "    last_insert_rowid() and changes() begin anew with each start"},
    Row{Bug::strong_read_unordered, "strong_read_unordered",
        "    a strong read does not wait for its place in the log"},
    Row{Bug::votes_twice, "votes_twice", "    a voter grants its vote to whoever asks"},
    Row{Bug::state_not_synced, "state_not_synced",
        "    vote and manifest are written, and not synced"},
    Row{Bug::write_error_ignored, "write_error_ignored",
        "    a batch of the log that was not written is taken for done"},
    Row{Bug::log_not_synced, "log_not_synced", "    a batch of the log is written, and not synced"},
    Row{Bug::keys_forgotten, "keys_forgotten",
        "    a request that is sent again under its key is executed again"},
    Row{Bug::staged_file_remembered, "staged_file_remembered",
        "    pieces of a file to load are taken for there when they were undone"},
    Row{Bug::batch_renumbered, "batch_renumbered",
        "    a batch of queued writes that is sent again passes for another one"},
    Row{Bug::leads_alone, "leads_alone", "    a leader that nobody follows any more leads on"},
    Row{Bug::freshness_ignored, "freshness_ignored",
        "    a read that is to be fresh is answered by whoever is asked"},
    Row{Bug::lag_ignored, "lag_ignored",
        "    a read that is to be strictly fresh is answered by who hears a leader, however it "
        "lags"},
    Row{Bug::keys_left_by_load, "keys_left_by_load",
        "    a file that is loaded takes the place of the remembered answers, too"},
    Row{Bug::loose_pieces_durable, "loose_pieces_durable",
        "    a durable point passes pieces of a file to load that are in no database"},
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
