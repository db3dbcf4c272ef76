// The workload in which the real stream client (src/client/stream/) runs the generated programs. It
// starts one or two application processes, whose connections make the calls of the SQLite library
// or of the shell. They share their tables with the other clients of the generated programs.
#pragma once

#include "base/time.h"

namespace lockstep::sim {

class World;

// It also starts the generated programs, unless they are running.
void start_client_programs(World& world, TimePoint until);

}  // namespace lockstep::sim
