// Report: a run as one HTML file that needs nothing beside it: what was broken when and how that
// was seen, what every client asked meanwhile, what is wrong, and how to play it again.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "chaos/cluster/cluster.h"
#include "chaos/nemesis/journal.h"
#include "chaos/workload/verdict.h"
#include "sim/check/history/history.h"

namespace lockstep::chaos {

struct Story {
  std::string title;    // "seed 7"
  std::string command;  // that plays it again
  const Verdict& verdict;
  const std::vector<Place>& places;
  const std::vector<Entry>& faults;  // moments on the same line as the history's
  const check::History& history;
  std::size_t clients = 1;       // whose operation it was: Operation::client modulo this
  const Place* spare = nullptr;  // the one of `places` that runs only during some faults
};

// The text of the file.
std::string render_report(const Story& story);

}  // namespace lockstep::chaos
