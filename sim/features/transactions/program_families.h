// The programs of the program clients. Those of one family run against each other.
#pragma once

#include <vector>

#include "sim/features/transactions/oracles/program.h"

namespace lockstep::sim::hrana {

using ProgramFamily = std::vector<Program>;

const std::vector<ProgramFamily>& program_families();

}  // namespace lockstep::sim::hrana
