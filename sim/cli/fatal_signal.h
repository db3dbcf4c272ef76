// Lets a worker process report on its run when a signal is about to end it: SIGABRT from a failed
// CHECK, a memory fault, or the SIGXCPU with which the sweep ends a seed that exceeded --limit.
#pragma once

#include <functional>

namespace lockstep::sim {

// Calls `last_action` once, in the signal handler, and then lets the signal take its previous
// effect. The action need not be async-signal-safe: if it crashes or hangs, the process still ends
// (by SIGALRM after 10 s), and the sweep reports the seed without the extra information.
void before_fatal_signal(std::function<void()> last_action);

}  // namespace lockstep::sim
