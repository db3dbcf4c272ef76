// ShadowTables recognises the tables in which virtual tables keep their indexes. Their changes mean
// nothing to a consumer, so they are not captured. Execute worker only.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sql/exec/connection.h"

namespace lockstep::sql {

class ShadowTables {
 public:
  // `connection` outlives it.
  explicit ShadowTables(Connection& connection) : connection_(connection) {}

  // A full-text table keeps its rows in NAME_content, which does not count as an index. This may be
  // called from the pre-update hook. Failures are HostStatement's.
  Result<bool> is_index(std::string_view table);
  void forget_schema() { owners_.reset(); }

 private:
  // A virtual table. Both names are in lower case.
  struct Owner {
    std::string name;
    std::string module;
  };
  Result<std::vector<Owner>> read_owners();
  Result<bool> is_shadow(const Owner& owner, std::string_view table, const std::string& suffix);

  Connection& connection_;
  std::optional<std::vector<Owner>> owners_;
};

}  // namespace lockstep::sql
