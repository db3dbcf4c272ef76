// Signs: evidence that what breaks things in a simulated world did break something, and that rare
// places were reached. A fault that is drawn and never leaves a sign tests nothing.
#pragma once

#include <array>
#include <cstdint>

namespace lockstep::sim {

enum class Sign : std::uint8_t {
  killed,            // a living process was ended from outside
  died_in_job,       // one ended between two operations of its disk
  lost_write,        // a power loss met operations that were not synced
  held_step,         // a paused process did not do what was due
  cut_frame,         // a frame met a cut link
  foreign_frame,     // came to a node of another cluster
  clogged_frame,     // or one that holds everything back
  lost_frame,        //
  doubled_frame,     //
  late_frame,        // came again long after it was sent
  slow_sync,         // 20 ms and longer
  paused_job,        // other lanes went on in the middle of it
  paused_statement,  // the node went on in the middle of a write statement
  cancelled_write,   //
  stalled_job,       // waited for its lane, while all else went on
  bent_clock,        // of a living process
  failed_sync,       // of a file or of the folder
  failed_write,      //
  no_room,           // something did not fit on a disk
  hung,              // a process waited for a disk until it was killed
  moved,             // a machine was reached at its new address
  crossed_frame,     // reached another cluster, at an address that has changed hands
  opened_slowly,     // a node heard nothing until long after it had read its disk
  went_back,         // a leader noticed that a member's disk is older than it was
  damaged_beside,    // a machine lost something while another one was not yet mended
  rot_at_rest,       // on the disk of a machine that is off
  rot_in_use,        // while a node or a repair works with it
  rotten_slot,       // of the two of vote or manifest
  rotten_slot_in_use,
  misplaced_write,   // a block holds what was meant for another one
  vanished_write,    // or what it held before it was written
  scrubbed,          // damage that a scrub has found
  let_in_again,      // a machine that had lost its disk
  member_changed,    //
  recovered,         // a node went on by a file, and is done with it
  stopped,           // a graceful stop ran to its end
  left_cluster,      // and removed its node from the cluster
  removal_stop,      // or began because the node was removed
  reaped,            // a leader removed a silent member
  not_open,          // a request reached a process whose node was not open
  handed_over,       // a leader made another one
  snapshot,          // made on demand
  repair,            // a machine mends its storage from others
  image,             // a node opens again with what another one has given it
  later_sums,        // a chunk of page sums was written without the first one
  lost_request,      // or its answer
  late_request,      //
  refused_request,   // nobody listened
  garbled_sector,    // a power loss left neither the old bytes nor the new ones
  scarce_memory,     // a request came while others held all that is meant for clients
  upgraded,          // a node started on the next release after running this one
  downgraded,        // or the reverse
  version_raised,    // a request to raise the cluster version succeeded
  raise_refused,     // or was refused because of a member's version
  start_refused,     // a binary did not support the version of its data directory
  discovery_failed,  // a DNS lookup or a key-value request failed
  dns_partial,       // a DNS answer omitted a node
  dns_stale,         // or contained an earlier address
  dns_foreign,       // or a node of another cluster
  // Each of these counts once in a run. See sim/faults/aim.h.
  aimed_at_start,
  aimed_at_repair,
  aimed_at_stop,
  aimed_at_forced_recovery,
  aimed_at_transfer,
  aimed_at_commit,
  aimed_at_proposal,
  aimed_at_retry,
  aimed_at_store_request,
  aimed_at_store_write,
  aimed_at_campaign,
  aimed_at_election,
  aimed_at_catch_up,
  aimed_at_snapshot_transfer,
  aimed_at_install,
  aimed_at_checkpoint,
  aimed_at_message,
  aimed_at_recovery,
  // A workload has made kManyCommits in one run. A server that refused nearly every request would
  // pass all safety seeds, but reach none of these.
  register_commits,
  hrana_commits,
  program_commits,
  generated_commits,
  // What the programs of the real client have reached. The first counts once in a run.
  claimed_program,
  claimed_savepoint,
  commit_after_failed_commit,
  lost_object_refusal,
  // What the claim drill has reached. The last six are the exceptions of the promise.
  claim_accepted,
  claim_copy_accepted,
  second_commit,
  empty_commit,
  lost_after_pause,
  lost_with_commit,
  lost_unrepeatable,
  lost_with_response,
  lost_empty_commit,
  lost_to_clock,
  count_
};
inline constexpr std::size_t kSigns = static_cast<std::size_t>(Sign::count_);
inline constexpr int kManyCommits = 50;
using Signs = std::array<std::uint64_t, kSigns>;

inline constexpr std::array<const char*, kSigns> kSignNames = {
    "process killed",
    "process crashed during disk I/O",
    "unsynced write at a power loss",
    "task delayed by a process pause",
    "message dropped by a partition",
    "message from another cluster",
    "message delayed by a clogged link",
    "message lost",
    "message duplicated",
    "old message delivered again",
    "sync took 20 ms or more",
    "worker job preempted",
    "write paused inside a statement",
    "write cancelled",
    "job queued on a stalled worker",
    "clock skewed",
    "sync failed",
    "write failed",
    "disk full",
    "process killed while its disk hung",
    "node reached at a new address",
    "message reached the wrong cluster",
    "slow start-up",
    "disk rollback detected",
    "two nodes corrupt at the same time",
    "corruption on a stopped node",
    "corruption on a running node",
    "vote or manifest slot corrupt",
    "slot corrupt on a running node",
    "misdirected write",
    "lost write",
    "corruption found by a scrub",
    "node rejoined after disk loss",
    "membership changed",
    "forced recovery completed",
    "graceful stop completed",
    "node left the cluster at its stop",
    "removed node stopped itself",
    "silent member removed",
    "request while the store was not open",
    "leadership transferred",
    "snapshot on demand",
    "repair started",
    "snapshot installed",
    "page checksums past the first chunk",
    "client request or response lost",
    "client request delayed",
    "client connection refused",
    "garbage in an overwritten sector",
    "request under memory pressure",
    "node upgraded",
    "node downgraded",
    "cluster version raised",
    "version raise refused",
    "start refused by the cluster version",
    "discovery request failed",
    "partial DNS answer",
    "stale DNS answer",
    "foreign DNS answer",
    "fault aimed at a start",
    "fault aimed at a repair",
    "fault aimed at a graceful stop",
    "fault aimed at a forced recovery",
    "fault aimed at a leadership transfer",
    "fault aimed at a commit request",
    "fault aimed at a proposed commit",
    "fault aimed at a commit's retry",
    "fault aimed at an object store request",
    "fault aimed at an object store write",
    "fault aimed at a campaign",
    "fault aimed at a new leader",
    "fault aimed at a catch-up",
    "fault aimed at a snapshot transfer",
    "fault aimed at a snapshot installation",
    "fault aimed at a checkpoint",
    "fault aimed at a message",
    "fault aimed at an earlier fault's recovery",
    "register clients made 50 commits",
    "Hrana clients made 50 commits",
    "racing programs made 50 commits",
    "generated programs made 50 commits",
    "generated program committed after a claim",
    "generated savepoint passed through a claim",
    "COMMIT succeeded after a failed one",
    "statement refused for a lost TEMP object",
    "claim accepted",
    "late copy of a claim accepted",
    "commit in doubt sent after a claim",
    "commit without an entry",
    "transaction lost after a long pause",
    "transaction lost with a commit it saw",
    "unrepeatable transaction lost",
    "transaction lost with a response",
    "transaction lost with its empty commit",
    "transaction lost to the next leader's clock",
};

}  // namespace lockstep::sim
