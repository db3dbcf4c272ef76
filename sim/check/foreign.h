// Judges that others wrote, as programs of their own: Porcupine (jepsen/porcupine), and Knossos and
// Elle behind one adapter (jepsen/knossos). Of the real world, with processes, files and a clock;
// nothing else in the library calls it.
#pragma once

#include <string>
#include <vector>

#include "sim/check/history/history.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/lists.h"

namespace lockstep::check {

enum class Foreign { porcupine, knossos };

// The same codes as lockstep-check's: 0 valid, 1 invalid, 2 unknown, 3 there is no such judge or it
// did not understand.
struct Opinion {
  int exit = 3;
  std::string words;  // what it printed, or how to get it
};

// One process judges all histories, each in a file of its own; the worst verdict counts. After
// `seconds` it is ended, and the answer is 2. It sees the exact_part() of each.
Opinion ask(Foreign judge, Model model, const Value& initial, const std::vector<History>& histories,
            unsigned seconds);
// Strict serializability.
Opinion ask(Foreign judge, const std::vector<ListHistory>& histories, unsigned seconds);

}  // namespace lockstep::check
