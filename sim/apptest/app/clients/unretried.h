// Finds work that failed for a temporary reason, and whether the application ran it again.
#pragma once

#include <optional>
#include <vector>

#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

// The pointers lead into the journal.
struct Unretried {
  const RequestRecord* first = nullptr;   // The request with the work's first statement.
  const RequestRecord* failed = nullptr;  // The last of its requests that failed.
  bool is_transaction = false;            // It is an interactive transaction.
  // The same first statement in later work of another client, which did not count as a retry.
  const RequestRecord* similar = nullptr;
};

// Returns the newest. Later work counts as a retry if it begins with the same statement, with any
// values, and succeeds. Whatever else follows, such as a test's teardown, hides nothing. If
// requests are ordered, only its own client can retry a transaction.
std::optional<Unretried> find_unretried(const Journal& journal);

// An interactive transaction that failed after a statement had succeeded, and began again.
struct Repeated {
  const RequestRecord* first = nullptr;
  const RequestRecord* failed = nullptr;  // The first of its requests that failed.
  const RequestRecord* again = nullptr;   // The same first statement in its client's next work.
  // The first statement whose text or values differed between the two. Both are null if none did.
  const RequestRecord* before = nullptr;
  const RequestRecord* after = nullptr;
};
// In the order of the journal.
std::vector<Repeated> find_repeated(const Journal& journal);

// The newest transaction that abort_transaction hit, and that began again with the same statement.
std::optional<Repeated> find_aborted(const Journal& journal);

// The writes that committed without a response that said so, neither to them nor to a later request
// with the same Idempotency-Key. In the order of the journal.
std::vector<const RequestRecord*> find_unconfirmed(const Journal& journal);
// Whether one of the newest requests had the key of `request`, and committed without a result.
bool repeats_unseen_commit(const Journal& journal, const RequestRecord& request);
// Whether one of the unconfirmed writes had a key, so that its client gave up on it.
bool has_abandoned_key(const Journal& journal);

}  // namespace lockstep::sim
