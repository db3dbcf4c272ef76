// The programs of the program clients. Those of one family run against each other.
#pragma once

#include <vector>

#include "base/rng.h"
#include "sim/features/transactions/oracles/program.h"

namespace lockstep::sim::hrana {

using ProgramFamily = std::vector<Program>;

const std::vector<ProgramFamily>& program_families();
// Draws transactions that write several times and then read what they and others have written, and
// short rivals that can commit between those writes.
ProgramFamily draw_program_family(Rng& rng);

}  // namespace lockstep::sim::hrana
