// Hardware: a node's clocks, and the moment at which its disk has kept something. All that the node
// decides by time comes from here. A source file of its own, so that a program can be linked with
// clocks that go wrong and disks that are slow instead (chaos/bent/).
#pragma once

#include "base/time.h"

namespace lockstep::host {

// From any thread. CLOCK_BOOTTIME: it goes on while the machine sleeps, and never goes back.
TimePoint boot_time();
// From any thread. CLOCK_REALTIME: it may jump.
WallTime wall_time();
// How long the system's timers take for so much boot time.
Duration timer_time(Duration boot);

// fdatasync(2), with its return value and errno.
int sync_data(int descriptor);

}  // namespace lockstep::host
