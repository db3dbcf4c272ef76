// Finds races in the journal. In the first kind, one client read rows, another client changed them,
// and the first client then wrote without reading them again. In the second kind, a client got its
// response only after another client had got the response to a conflicting request. In the third
// kind, two reads of one client saw the states before and after another client's commit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sim/apptest/app/clients/commit_history.h"
#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

// The pointers lead into the journal.
struct Race {
  const RequestRecord* first = nullptr;        // The read, or the request whose response was late.
  const RequestRecord* other = nullptr;        // The other client's request that came in between.
  const RequestRecord* write = nullptr;        // Only for the first kind.
  const RequestRecord* second_read = nullptr;  // Only for the third kind.
  // A write to `table` that changed no row after `other`, if `write` then changed another table.
  const RequestRecord* missed = nullptr;
  std::string table;
  bool is_about_rows = false;  // `other` is known to have changed the rows that `first` read.
  bool is_indirect = false;    // `other` did so without naming `table`.
  // The write that changed what `first` read: `other`, or a request of the transaction that it
  // commits. If that request has several statements, `cause_sql` is the one that did it.
  const RequestRecord* cause = nullptr;
  std::string cause_sql = {};

  [[nodiscard]] bool is_late_response() const { return write == nullptr && second_read == nullptr; }
};

struct Races {
  // Prefers a write to the table that was read, and then the newest. A conditional write that
  // changed no row, and a read in the write's own transaction, are not races.
  std::optional<Race> stale_write;
  // Prefers a read whose rows had changed, and then the newest.
  std::optional<Race> late_response;
};

// Which commits are compared with a read: those that name one of its tables, or all. Only the
// second sees through views, triggers and foreign keys, but it uses up the comparisons much sooner.
enum class RaceSearch : std::uint8_t { named_tables, all_commits };

Races find_races(const Journal& journal, const RowComparison& compare,
                 RaceSearch search = RaceSearch::named_tables);
// The newest race of the third kind. Correct programs have them too. The client wrote nothing
// between the two reads, and repeated no earlier one.
std::optional<Race> find_split_read(const Journal& journal, const RowComparison& compare,
                                    RaceSearch search = RaceSearch::named_tables);
// Fills in `cause`, unless `first` is a write. If `history` cannot tell which write it is, this
// takes the first one to the race's table.
void find_cause(const Journal& journal, const CommitHistory& history, Race& race);

// Precondition: the race has a `write`.
bool writes_its_table(const Race& race);
bool is_in_transaction(const RequestRecord& request);

}  // namespace lockstep::sim
