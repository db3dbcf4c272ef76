// Finds races in the journal. In the first kind, one client read rows, another client changed them,
// and the first client then wrote without reading them again. In the second kind, a client got its
// response only after another client had got the response to a conflicting request.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/apptest/app/clients/commit_history.h"
#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

// The pointers lead into the journal.
struct Race {
  const RequestRecord* first = nullptr;  // The read, or the request whose response was late.
  const RequestRecord* other = nullptr;  // The other client's request that came in between.
  const RequestRecord* write = nullptr;  // Null for a late response.
  // A write to `table` that changed no row after `other`, if `write` then changed another table.
  const RequestRecord* missed = nullptr;
  std::string table;
  bool is_about_rows = false;  // `other` is known to have changed the rows that `first` read.
};

struct Races {
  // Prefers a write to the table that was read, and then the newest. A conditional write that
  // changed no row, and a read in the write's own transaction, are not races.
  std::optional<Race> stale_write;
  // Prefers a read whose rows had changed, and then the newest.
  std::optional<Race> late_response;
};

Races find_races(const Journal& journal, const RowComparison& compare);
std::string race_advice(const Race& race);
// The IDs of its two to four requests.
std::set<std::uint64_t> race_requests(const Race& race);
// The requests of the two clients in two columns, below a heading. Each line is printable.
std::vector<std::string> race_lines(const Journal& journal, const Race& race);

}  // namespace lockstep::sim
