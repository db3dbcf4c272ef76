// `lockstep-chaos doctor`: which faults this machine can have, and why not the others.
#pragma once

#include <string>

namespace lockstep::chaos {

// Tries everything out, in namespaces that vanish, and prints what came of it. 0: all can be had.
// `program`: the lockstepd that would be broken.
int run_doctor(const std::string& program);

}  // namespace lockstep::chaos
