// CommitWatch follows the committed log of a session. It notes in the journal which request each
// commit came from, checks the user's invariants, and then frees the entry or adds it to a history.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/apptest/app/clients/commit_history.h"
#include "sim/apptest/app/clients/journal.h"
#include "sim/apptest/workload/invariant_checker.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class CommitWatch {
 public:
  // Precondition: the world has not started. It and `journal` outlive this object.
  CommitWatch(World& world, Journal& journal, std::vector<SqlInvariant> invariants,
              bool keeps_history);

  // The cluster begins at `index`, with a database that must satisfy the invariants too. `file`
  // returns its bytes, and may be called for as long as this object exists.
  void start_from(LogIndex index, const std::function<std::string()>& file);
  // Call this after every event, before a node can drop an entry from its log.
  void poll();

  // The first violation, if any. Invariants are not checked after it.
  [[nodiscard]] const std::optional<Violation>& violation() const { return violation_; }
  [[nodiscard]] const std::string& violated_invariant() const { return violated_invariant_; }
  [[nodiscard]] Status all_were_checked() const { return checker_.all_were_checked(); }
  [[nodiscard]] const std::vector<std::string>& skipped() const { return checker_.skipped(); }
  // Empty without `keeps_history`.
  [[nodiscard]] const CommitHistory& history() const { return history_; }
  [[nodiscard]] LogIndex committed() const { return committed_; }

  // Called when a request is first executed as a write, inside the leader's step.
  std::function<void(RequestRecord& request)> on_proposed;

 private:
  void proposed(raft::Position at, const std::vector<std::string>& commands, bool of_stream,
                bool may_change);
  void commit(const raft::Entry& entry);
  void note(std::optional<BrokenInvariant> broken);

  World& world_;
  Journal& journal_;
  InvariantChecker checker_;
  bool keeps_history_;
  CommitHistory history_;
  LogIndex committed_;
  // The IDs of the requests in each entry that is not committed yet.
  std::multimap<std::pair<LogIndex, Term>, std::uint64_t> proposals_;
  std::optional<Violation> violation_;
  std::string violated_invariant_;
};

// Null if the journal has dropped it.
RequestRecord* find_request(Journal& journal, std::uint64_t id);

}  // namespace lockstep::sim
