// Finds a race in the journal: one client read a table, another client changed it, and the first
// client then wrote without reading it again.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/app/clients/journal.h"

namespace lockstep::sim {

// The pointers lead into the journal.
struct Race {
  const RequestRecord* read = nullptr;
  const RequestRecord* change = nullptr;  // The other client's request that committed.
  const RequestRecord* write = nullptr;
  std::string table;
};

// Prefers a write to the table that was read, and then the newest. A conditional write that
// changed no row, and a read in the write's own transaction, are not races.
std::optional<Race> find_race(const Journal& journal);
std::string race_advice(const Race& race);
// The requests of the two clients in two columns, below a heading. Each line is printable.
std::vector<std::string> race_lines(const Journal& journal, const Race& race);

}  // namespace lockstep::sim
