// What clients saw, as files for other programs, and for judges that we did not write. Of the real
// world.
#pragma once

#include <cstdint>
#include <string>

#include "sim/cli/options.h"
#include "sim/clients/workload.h"

namespace lockstep::sim {

// FOLDER/SEED.jsonl, for lockstep-check with the models cas-register and levels, and
// FOLDER/SEED.edn, for the model list-append and for Elle: without the transactions that may have
// happened at any time, which cost other judges their patience.
void write_histories(const std::string& folder, std::uint64_t seed, const Record& record);

// Reads the files of all seeds again and asks options.foreign about them. Prints what it says;
// returns its exit status.
int ask_about_histories(const SimOptions& options);

}  // namespace lockstep::sim
