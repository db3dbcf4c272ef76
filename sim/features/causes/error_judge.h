// ErrorJudge looks in the ledger for a cause of an error, as the table of errors prescribes. Get it
// with World::part(). It counts its objections, and emits each as a trace event. An objection fails
// the run only if the table lets the ledger decide about that kind of error.
#pragma once

#include <bitset>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "sim/features/causes/error_table.h"
#include "sim/world/instruments/error_counts.h"

namespace lockstep::sim {

class LastingCauses;
class World;

using NodeSet = std::bitset<64>;  // By the number of the machine.

// An error that is seen now.
struct SeenError {
  ErrorKind kind;
  std::string_view text;
  TimePoint since;           // When the request, or the transaction that it continues, began.
  NodeSet nodes = {};        // Those that the request or its stream has used.
  CauseSet own_causes = {};  // What the simulator has done to this very request or stream.
};

class ErrorJudge {
 public:
  explicit ErrorJudge(World& world);

  // Returns whether the error has a cause.
  bool judge(const SeenError& error);
  // Keeps every objection from failing this run, whatever the table says.
  void only_count();

  [[nodiscard]] const ErrorCounts& counts() const { return counts_; }
  // The ledger's entries that began by `time`, the latest first.
  [[nodiscard]] std::string latest_causes(TimePoint time) const;
  // This run's copy of a row of the table, for tests.
  [[nodiscard]] ErrorRow& row(ErrorKind kind) { return rows_.at(static_cast<std::size_t>(kind)); }

 private:
  [[nodiscard]] bool has_cause(const ErrorRow& row, const SeenError& error, NodeSet path) const;
  [[nodiscard]] std::string objection(const ErrorRow& row, const SeenError& error,
                                      NodeSet path) const;
  [[nodiscard]] std::string describe(std::vector<CauseLedger::Entry> entries) const;

  World& world_;
  LastingCauses& lasting_;
  std::vector<ErrorRow> rows_;
  ErrorCounts& counts_;
};

// Whether a violation of this invariant says that something has happened without a cause, so that
// its report should list the latest causes.
[[nodiscard]] bool is_about_causes(std::string_view invariant);

}  // namespace lockstep::sim
