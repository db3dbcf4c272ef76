// When the owner of a stream waits for a leader, and for how long. Event-loop thread only.
#pragma once

#include "base/instruments.h"
#include "node/stream/streams.h"

namespace lockstep::node {

inline constexpr Tunable<Duration> kStreamRetryPause{"stream_retry_pause", milliseconds(25)};
// A read or a step that keeps failing is given up after this time, even if there is a leader.
// It is twice kLeaderWait.
inline constexpr Tunable<Duration> kStreamRetryTime{"stream_retry_timeout", seconds(10)};

// Whether this node leads, or the cluster version lets it send steps to another leader.
[[nodiscard]] bool can_reach_writer(const Streams::Parts& node);
// Whether a read or a step that has failed for lack of a leader is worth another attempt.
[[nodiscard]] bool may_wait_for_leader(const Streams::Parts& node);

}  // namespace lockstep::node
