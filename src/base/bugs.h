// Known bugs that the simulator must be able to find (--bug NAME). Each stands at the line where
// the real bug would be: `if (LOCKSTEP_BUG(commit_older_term) || ...)`. They exist in simulation
// builds only (LOCKSTEP_SIMULATION); in production the macro is the constant false and the branch
// is compiled away. This is the one deliberate global below host/: set before a run starts, never
// during it.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

namespace lockstep {

// docs/testing/mutation-tests.md lists what finds each bug.
enum class Bug {
  none,
  commit_older_term,         // M1  commit by counting replicas of an older term
  vote_not_persisted,        // M2  term and vote never written
  vote_before_sync,          // M3  vote reply sent before it is durable
  append_ack_before_sync,    // M4  append acknowledged before it is durable
  leader_counts_unsynced,    // M5  leader counts itself before its own sync
  truncate_matching,         // M6  follower truncates matching entries on an old append
  keep_conflicting_tail,     // M7  follower keeps a conflicting tail
  vote_by_index_only,        // M9  election rule compares the index alone
  stale_vote_counted,        // M10 a vote of an older term is counted
  pre_vote_frees_vote,       // M11 a granted pre-vote makes the voter forget its vote
  read_without_quorum,       // M13 linearizable read without a quorum round
  read_before_own_commit,    // M14 read index before an entry of this term is committed
  change_before_own_commit,  // M18 membership change before an own-term commit
  config_on_commit_only,     // M19 configuration used only once committed
  two_changes_at_once,       // members are changed while an earlier change is not committed
  reset_removes_log_first,   // M23 a log reset removes the old log before the new one is durable
  applied_apart_from_data,   // M25 applied index stored apart from the data
  failed_but_proposed,       // M28 client told "failed" for a write that may commit
  stamps_go_back,            // entries are stamped by a clock that jumps
  torn_tail_accepted,        // M30 torn tail batch accepted
  middle_corruption_cut,     // M31 bad batch in the middle taken for the end of the log
  lost_change_not_covered,   // a log that lost a membership change is beyond an image's help
  sync_error_ignored,        // M32 a failed sync is taken for done
  learner_counted,           // M39 commit counts a member that does not vote
  compact_above_durable,     // M44 the log forgets entries above the durable database index
  vote_after_lost_disk,      // a member that lost its disk votes as if it had not
  ack_of_lost_disk,  // what a member acknowledged before it lost its disk counts for its successor
  wal_not_synced,    // durable point without a WAL sync
  main_not_synced,   // checkpoint complete without a sync of the main file
  partial_checkpoint_done,     // a checkpoint that readers made partial is taken for complete
  install_without_sync,        // M23 an image is installed before its files are durable
  image_label_of_file,         // an image is as long as its file, though a full disk cut a page off
  log_let_go_with_image,       // the log above an image is kept only while pieces are asked for
  repair_timer_lost,           // a repair asks no more once its timer has met a job under way
  page_sums_ignored,           // a page that does not match its checksum is served
  sums_after_manifest,         // page checksums synced after the manifest that names them
  ack_before_commit,           // M48 write acknowledged before it is committed
  forward_retried,             // M49 a forwarded write is sent twice
  dirty_read,                  // `none` reads see the apply transaction before it commits
  foreign_frames_believed,     // a frame of another cluster is taken for one of the own
  founding_forgotten,          // who founded alone is sure of its place once it is restarted
  copies_believed,             // a node is heeded wherever it speaks from, two of one name too
  version_ignored_at_join,     // a node that does not support the cluster version may join
  version_raised_unconfirmed,  // the cluster version is raised although a member did not respond
  new_format_too_early,        // a version's formats are used before the version is committed
  stale_leader_admits,         // a node is let in by one that has not proven that it leads
  removed_is_promoted,    // a promotion that waits does not ask whether its node is a member still
  removal_from_belief,    // "removed" is answered from a membership that is not committed
  lost_tail_ignored,      // a member that lost what it acknowledged is refused for ever, and counts
  answers_by_membership,  // answers go to the address that the log knows, not whence they came
  promotion_forgotten,    // a joiner stops asking when it sees itself a voter, committed or not
  held_elections_leak,    // a founder that hears a leader never calls an election again
  hung_disk_leads,        // a leader whose disk hangs leads on
  ready_before_voter,     // a joiner is ready before it is the member it asked to be
  schema_not_reloaded,    // readers keep the statistics from before an ANALYZE
  replica_applies_differently,  // one replica makes something else of an entry than the others
  leader_is_right,              // whoever differs from the leader takes itself for damaged
  ready_behind_image,           // ready is who has applied what the image held
  former_member_believed,       // a removed node speaks for the one that has its id now
  removal_not_judged_again,     // what a removal would leave is judged before it waits alone
  room_ignored,                 // an entry may need more of the disk than there is
  recovery_by_majority,         // a majority of those that peers.json names elects who goes on
  late_join_believed,           // a node that was removed is let in by what it asked before
  failed_transaction_kept,      // of a transaction that fails, what came before the failure stays
  judge_skips_nil_reads,        // the judge of registers takes "nothing there" for "not known"
  judge_forgets_acks,           // the judge of read levels does not ask what was acknowledged
  judge_skips_empty_lists,      // the judge of transactions learns nothing from an empty list
  unmatched_committed,      // a follower takes entries for committed that its leader may not have
  unmatched_acknowledged,   // a follower acknowledges all of its log, not what its leader has shown
  vote_by_commit,           // a candidate needs only what the voter knows to be committed
  half_elects,              // half of an even number of votes is enough to lead
  read_before_applied,      // a linearizable read does not wait until its index is applied
  late_index_believed,      // a late answer to an earlier ask tells a read what to wait for
  doubled_forward_served,   // a forwarded request that the network doubles is served twice
  answer_of_another_entry,  // a write is answered with what another one at its index did
  undecided_refused,        // M28 who stops leading refuses writes that may still be committed
  segment_name_not_synced,  // a new log segment's name is not durable
  segments_share_salt,      // what an earlier use of a log file left passes for batches
  state_kept_once,          // vote and manifest are kept in one copy only
  wal_not_guarded,          // the write-ahead file starts again while the manifest names its frames
  image_not_pinned,         // a checkpoint changes the database while an image of it is sent
  image_of_newest_members,  // M20 an image comes with members that are not committed
  counters_forgotten,       // last_insert_rowid() and changes() begin anew with each start
  strong_read_unordered,    // a strong read does not wait for its place in the log
  votes_twice,              // a voter grants its vote to whoever asks
  state_not_synced,         // vote and manifest are written, and not synced
  write_error_ignored,      // a batch of the log that was not written is taken for done
  log_not_synced,           // a batch of the log is written, and not synced
  keys_forgotten,           // a request that is sent again under its key is executed again
  batch_renumbered,         // a batch of queued writes that is sent again passes for another one
  leads_alone,              // a leader that nobody follows any more leads on
  freshness_ignored,        // a read that is to be fresh is answered by whoever is asked
  lag_ignored,              // one that is to be strictly so, by who has not applied for long
  keys_left_by_load,        // a file that is loaded takes the place of the remembered answers, too
  snapshot_inside_run,
  executor_opens_early,
  executor_outlives_term,
  unchanged_result_unconfirmed,
  run_visible_early,
  abandoned_run_reused,
  statements_replicated,
  rolled_back_rows_logged,
  keys_expire_early,
  dns_minority_joined,
  dns_silence_ignored,
  key_timeout_wins,
  key_owner_bootstraps,
  stream_dirty_read,
  commit_after_step_down,
  rollback_commits,
  aborted_transaction_continues,
  stream_state_leaks,
  upgrade_not_validated,
  savepoint_changes_kept,
  undone_changes_kept,
  change_index_stale,
  webhook_mark_early,
  archive_uncommitted,
  archive_gap_ignored,
  archive_base_ends_early,
  archive_pruned_too_far,
  archive_run_restored,
  restarted_read_keeps_rows,
  total_changes_shared,
  random_seed_reused,
  wal_never_restarts,
  load_waits_as_write,
  blob_write_is_delete,
  renamed_rows_hidden,
  feed_position_unchecked,
  webhook_batch_not_split,
  webhook_skips_load,
  feed_ends_silently,
  foreign_backup_replaced,
  failed_restore_uploads,
  unreadable_backup_absent,
  backup_checked_once,
  backup_interval_restarts,
  ready_before_restore,
  restore_drops_settings,
  maintenance_starved,
  archive_backlog_compacted,
  archive_follower_forgets,
  archive_stop_drops_tail,
  archive_gap_expires_history,
  archive_upload_loops,
  archive_lists_on_loop,
  restore_time_guessed,
  restore_gives_up_early,
  rewind_keeps_keys,
  stop_drops_queue,
  stop_keeps_leadership,
  stop_cuts_requests,
  live_member_reaped,
  silent_member_kept,
  recovery_file_kept,
  reopen_drops_queue,
  reopen_forgets_damage,
  permission_not_checked,
  forwarded_user_forged,
  backup_is_stale,
  dump_omits_objects,
  load_renumbers_rows,
  readyz_without_leader,
  nodes_omits_member,
  timestamped_backup_replaced,
  undo_skips_rows,
  absent_row_not_validated,
  stream_counters_shared,
  stored_sql_kept,
  batch_condition_ignored,
  cursor_drops_rows,
  baton_reusable,
  closed_stream_commits,
  snapshot_moves,
  heartbeats_starved,
  log_never_compacted,
  temp_files_leak,
  memory_not_returned,
  idle_transaction_kept,
  slow_follower_blocks,
  feed_wrong_after_gap,
  feed_never_expires,
  feed_expires_early,
  keys_never_expire,
  stop_step_unlimited,
  stop_skips_snapshot,
  removed_node_keeps_running,
  refused_login_unaudited,
  blob_array_ignored,
  election_starts_late,
  abandoned_upload_kept,
  event_before_too_early,
  repeat_ignores_digests,
  repeat_skips_failures,
  repeat_draws_new_rowids,
  commit_sent_again_blindly,
  attempt_term_ignored,
  suspended_changes_kept,
  reserved_key_unchecked,
  keys_not_reserved,
  lost_transaction_autocommits,
  constraint_error_unconfirmed,
  default_mode_suspends,
  takeover_admits_early,
  owner_reads_unconfirmed,
  dead_owner_keeps_writer,
  waiters_each_time_out,
  stop_ends_transactions,
  forwarded_write_doubled,
  concurrent_keeps_writer,
  borrowed_cache_kept,
  archive_never_pruned,
};

// The bug's name as --bug takes it, e.g. "commit_older_term"; and back.
std::string_view bug_name(Bug bug);
std::optional<Bug> bug_from_name(std::string_view name);
// One line for --list-bugs.
std::string_view bug_story(Bug bug);
// All bugs but `none`, in declaration order.
std::vector<Bug> all_bugs();

#ifdef LOCKSTEP_SIMULATION
void switch_bug_on(Bug bug);  // `none` switches off
bool bug_is_on(Bug bug);
#define LOCKSTEP_BUG(name) (::lockstep::bug_is_on(::lockstep::Bug::name))
#else
#define LOCKSTEP_BUG(name) false
#endif

}  // namespace lockstep
