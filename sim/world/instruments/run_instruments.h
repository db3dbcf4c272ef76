// Gives the product's tunables the values of one run, and notes which of those values it used and
// which defensive branches it took.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/instruments.h"

namespace lockstep::sim {

struct Swarm;

// For each row of the two tables in tables.h, the number of runs that used it.
struct InstrumentCounts {
  InstrumentCounts();
  std::vector<std::uint64_t> tunables;  // The product read a varied value.
  std::vector<std::uint64_t> defences;
};

// The active Instruments for as long as it exists.
class RunInstruments final : public Instruments {
 public:
  explicit RunInstruments(const Swarm& swarm);
  ~RunInstruments() override;
  RunInstruments(const RunInstruments&) = delete;
  RunInstruments& operator=(const RunInstruments&) = delete;

  std::optional<std::int64_t> varied(const InstrumentName& name) override;
  void defended(const InstrumentName& name) override;
  // Gives the disruptive tunables their production values. Precondition: no node runs.
  void reset_disruptive();
  [[nodiscard]] const InstrumentCounts& counts() const { return counts_; }

 private:
  Instruments* outer_;
  std::vector<std::optional<std::int64_t>> values_;
  InstrumentCounts counts_;
};

}  // namespace lockstep::sim
