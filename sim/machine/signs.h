// Signs: evidence that what breaks things in a simulated world did break something, and that rare
// places were reached. A fault that is drawn and never leaves a sign tests nothing.
#pragma once

#include <array>
#include <cstdint>

namespace lockstep::sim {

enum class Sign : std::uint8_t {
  killed,          // a living process was ended from outside
  died_in_job,     // one ended between two operations of its disk
  lost_write,      // a power loss met operations that were not synced
  held_step,       // a paused process did not do what was due
  cut_frame,       // a frame met a cut link
  foreign_frame,   // came to a node of another cluster
  clogged_frame,   // or one that holds everything back
  lost_frame,      //
  doubled_frame,   //
  late_frame,      // came again long after it was sent
  slow_sync,       // 20 ms and longer
  paused_job,      // other lanes went on in the middle of it
  stalled_job,     // waited for its lane, while all else went on
  bent_clock,      // of a living process
  failed_sync,     // of a file or of the folder
  failed_write,    //
  no_room,         // something did not fit on a disk
  hung,            // a process waited for a disk until it was killed
  moved,           // a machine was reached at its new address
  crossed_frame,   // reached another cluster, at an address that has changed hands
  opened_slowly,   // a node heard nothing until long after it had read its disk
  went_back,       // a leader noticed that a member's disk is older than it was
  damaged_beside,  // a machine lost something while another one was not yet mended
  rot_at_rest,     // on the disk of a machine that is off
  rot_in_use,      // while a node or a repair works with it
  rotten_slot,     // of the two of vote or manifest
  rotten_slot_in_use,
  misplaced_write,  // a block holds what was meant for another one
  vanished_write,   // or what it held before it was written
  scrubbed,         // damage that a scrub has found
  let_in_again,     // a machine that had lost its disk
  member_changed,   //
  recovered,        // a node went on by a file, and is done with it
  handed_over,      // a leader made another one
  snapshot,         // made on demand
  repair,           // a machine mends its storage from others
  image,            // a node opens again with what another one has given it
  later_sums,       // a chunk of page sums was written without the first one
  lost_request,     // or its answer
  late_request,     //
  refused_request,  // nobody listened
  garbled_sector,   // a power loss left neither the old bytes nor the new ones
  scarce_memory,    // a request came while others held all that is meant for clients
  count_
};
inline constexpr std::size_t kSigns = static_cast<std::size_t>(Sign::count_);
using Signs = std::array<std::uint64_t, kSigns>;

inline constexpr std::array<const char*, kSigns> kSignNames = {
    "process killed",
    "process died in a job",
    "unsynced write at a power loss",
    "step held by a pause",
    "frame at a cut link",
    "frame of another cluster",
    "frame in a clogged link",
    "frame lost",
    "frame doubled",
    "frame again, late",
    "sync of 20 ms",
    "job paused for others",
    "job on a stalled lane",
    "clock bent",
    "sync failed",
    "write failed",
    "no room on a disk",
    "killed while its disk hung",
    "reached at a new address",
    "frame to the wrong cluster",
    "slow opening",
    "disk noticed that went back",
    "damage beside other damage",
    "rot at rest",
    "rot in use",
    "rot in a slot of vote or manifest",
    "the same while it is in use",
    "write to the wrong place",
    "write that never came",
    "damage found by a scrub",
    "let in again without its disk",
    "member changed",
    "recovery by a file done",
    "leadership handed over",
    "snapshot on demand",
    "repair",
    "image taken over",
    "page sums beyond the first chunk",
    "request or answer lost",
    "request late",
    "request refused",
    "garbage in an overwritten sector",
    "request without memory",
};

}  // namespace lockstep::sim
