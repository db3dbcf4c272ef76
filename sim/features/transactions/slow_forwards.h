// Holds back single requests between nodes, so that their retries overtake them. The network's own
// delays rarely hit one of these few messages.
#pragma once

#include "base/time.h"

namespace lockstep::sim {

class World;

// Until `until`, delays some steps of streams, requests for a stream's owner and batches of queued
// writes. In some runs, a forwarded write also waits until its receiver leads in a later term.
void start_slow_forwards(World& world, TimePoint until);

}  // namespace lockstep::sim
