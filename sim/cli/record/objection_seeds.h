// ObjectionSeeds: the seeds in which the ledger of causes found no cause for an error, by the kind
// of error. It keeps only the lowest seeds of each kind, so a record stays small, and the order in
// which seeds or records are added does not matter.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "sim/cli/record/seed_set.h"

namespace lockstep::sim {

class ObjectionSeeds {
 public:
  static constexpr std::uint64_t kSeedsMax = 100;

  void add(const std::string& error, SeedSet seeds);
  // No set is empty.
  [[nodiscard]] const std::map<std::string, SeedSet>& by_error() const { return by_error_; }

 private:
  std::map<std::string, SeedSet> by_error_;
};

}  // namespace lockstep::sim
