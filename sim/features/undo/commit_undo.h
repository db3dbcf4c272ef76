// The drill of `lockstep restore --undo-commit`. An operator makes a mistake and reverses its
// commit, while customers pay and nodes crash and pause. Sometimes a later write conflicts with the
// reversal, before or after its preview. The tables must end up as plain SQLite makes them from the
// acknowledged requests without the mistake. At the end the whole database goes back, and must not
// give out an AUTOINCREMENT number again.
#pragma once

#include <functional>

#include "sim/features/undo/log_image.h"

namespace lockstep::sim {

// It reports to world.violations(). `inject_fault` starts a fault that World::heal() ends.
// Precondition: the faults have ended, and the clients have stopped.
void run_commit_undo(World& world, LogImage image, const std::function<void()>& inject_fault);

}  // namespace lockstep::sim
