// The output of `.schema` has CREATE TABLE statements that no user may run, because SQLite makes
// these tables itself: sqlite_sequence, the statistics, and the shadow tables of virtual tables.
#pragma once

#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace lockstep {

class InternalTables {
 public:
  static constexpr std::size_t kTokens = 9;

  // Call this for each statement of a file in order, with its first kTokens tokens. Returns whether
  // the statement creates such a table.
  bool is_created_by(std::span<const std::string_view> tokens);

 private:
  std::set<std::string> shadows_;  // In lower case, and in the quotes that their module uses.
};

}  // namespace lockstep
