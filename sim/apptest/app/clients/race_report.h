// What a report says about a race: its advice, and the table of its requests.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/apptest/app/clients/journal.h"
#include "sim/apptest/app/clients/race.h"

namespace lockstep::sim {

std::string race_advice(const Race& race);
// The IDs of its two to five requests.
std::set<std::uint64_t> race_requests(const Race& race);
// The requests of the two clients in two columns, below a heading. It always has those of
// race_requests(). Each line is printable.
std::vector<std::string> race_lines(const Journal& journal, const Race& race);

}  // namespace lockstep::sim
