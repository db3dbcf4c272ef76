// Recognises the usual mistakes of a client of a replicated database in the journal of a session.
// Each piece of advice states facts of the journal, which need not be what made the test fail.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

// How the run failed.
enum class Symptom : std::uint8_t { none, command_failed, invariant_violated };

struct Advice {
  std::vector<std::string> sentences;  // At most one for each kind of mistake; printable.
  std::set<std::uint64_t> requests;    // The IDs of the requests that they name.
};

Advice advise(const Journal& journal, Symptom symptom);
// Adds what a correct application also meets, and is worth saying only if no mistake was found.
void add_possible_causes(const Journal& journal, Advice& advice);

}  // namespace lockstep::sim
