// Fragments of lockstepd's log lines that serve as evidence of a fault. '|' separates alternatives:
// the wording of release 0.1.0, which --lockstepd may select, and then the current wording.
#pragma once

namespace lockstep::chaos {

// The node reopened its storage after installing a snapshot.
inline constexpr const char* kLogReopened =
    "opening again|reopening the database with the snapshot";
// The node found corrupt storage and started a repair.
inline constexpr const char* kLogCorruption = "damaged storage";
// The leader noticed that a follower no longer has entries that it had acknowledged.
inline constexpr const char* kLogRegression =
    "its disk is older than it was|its disk was rolled back";

}  // namespace lockstep::chaos
