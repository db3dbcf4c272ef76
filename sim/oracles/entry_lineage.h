// Places a database hash or a page entry (wire/page_entry.h) in the history of a log, for the text
// of a violation. A hash says nothing to a reader; "the state after entry 104" does.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "raft/messages.h"
#include "wire/page_entry.h"

namespace lockstep::sim {

// The entry of one log at an index, or null if it is not known.
using EntryAt = std::function<const raft::Entry*(LogIndex)>;

struct PageCommit {
  LogIndex index;
  wire::PageEntryHeader header;
};
// The newest entry up to `last` that commits a transaction.
std::optional<PageCommit> last_page_commit(const EntryAt& log, LogIndex last);

// Which entry up to `last` leaves pages with this hash, such as "the state after entry 104".
std::string state_with_hash(const EntryAt& log, LogIndex last, std::uint64_t page_hash);

// Returns `error`. If that contains "entry N cannot be applied", a sentence follows on how that
// entry relates to those before it.
std::string with_lineage(const EntryAt& log, const std::string& error);

}  // namespace lockstep::sim
