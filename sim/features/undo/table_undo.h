// TableUndo: a drawn mistake in a small shop's database, and its repair by the planner of
// `lockstep restore --table` (restore/rows/). The right result is the database of a history in
// which the mistake was never made.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "base/rng.h"
#include "sim/oracles/sqlite_file.h"

namespace lockstep::sim {

class TableUndo {
 public:
  explicit TableUndo(Rng& rng);

  // The database file after the mistake and some later writes.
  [[nodiscard]] const std::string& damaged() const { return damaged_; }
  [[nodiscard]] const Contents& repaired() const { return repaired_; }
  [[nodiscard]] const std::string& mistake() const { return mistake_; }
  // Returns the SQL text that repairs `current`, which is a backup of damaged(). It fails if the
  // planner does, or if its preview has the wrong numbers of rows.
  [[nodiscard]] Result<std::string> plan(const std::string& current) const;

 private:
  bool foreign_keys_;
  std::string mistake_;
  std::vector<std::string> chosen_;
  std::string earlier_;
  std::string before_mistake_;
  std::string damaged_;
  std::string repaired_file_;
  Contents repaired_;
};

}  // namespace lockstep::sim
