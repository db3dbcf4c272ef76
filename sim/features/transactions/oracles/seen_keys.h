// SeenKeys: the generated rowids of a transaction that has no log entry, as far as its client saw
// them. While other transactions have reserved rowids, they cannot be derived from the database.
//
// A client sees only the last rowid that a statement inserts. After any other, the statements that
// could show it cannot be replayed.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/clients/hrana/call.h"
#include "sim/features/transactions/oracles/plain_session.h"
#include "sim/features/transactions/oracles/transaction.h"

namespace lockstep::sim::hrana {

class SeenKeys {
 public:
  // A rowid that a statement or one of its triggers has generated.
  struct Draw {
    std::uint32_t table = 0;  // The root page.
    std::int64_t natural = 0;
    std::optional<std::int64_t> seen = {};
  };
  struct Run {
    Outcome outcome;
    std::vector<Draw> draws = {};
    bool has_inserted = false;      // A row with a generated rowid, outside of triggers.
    bool was_taken = false;         // Another row has the rowid that the client saw.
    bool is_rowid_unknown = false;  // last_insert_rowid() may now differ from the stream's.
  };

  // Runs a write, and gives it the rowid that the client saw.
  Run run(PlainSession& session, const Event& event);
  // A row of kEventTable has values that the client has not seen.
  void forget_events() { are_events_unknown_ = true; }
  [[nodiscard]] bool can_replay(const Statement& statement) const;

 private:
  bool are_events_unknown_ = false;
  bool is_all_unknown_ = false;
};

}  // namespace lockstep::sim::hrana
