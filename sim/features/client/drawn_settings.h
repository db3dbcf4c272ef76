// DrawnSettings draws the PRAGMAs that last as long as a connection, in many spellings, and knows
// their values (docs/guide/sql.md#temporary-objects-and-pragmas).
#pragma once

#include <map>
#include <string>

#include "base/rng.h"

namespace lockstep::sim::real_client {

class DrawnSettings {
 public:
  struct Setting {
    std::string name;
    bool is_on = false;
    std::string sql;
  };

  static Setting draw(Rng& rng);
  void note_success(const Setting& setting, bool is_in_transaction);
  // It has only those that the connection has set.
  [[nodiscard]] const std::map<std::string, bool>& values() const { return values_; }
  // Returns a query whose only value is 1 if the PRAGMA is on, and otherwise 0.
  static std::string query_for(const std::string& name);

 private:
  std::map<std::string, bool> values_;
};

}  // namespace lockstep::sim::real_client
