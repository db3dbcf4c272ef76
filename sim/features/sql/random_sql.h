// Draws a schema of three small tables, and statements on it of which about half fail, many after
// they have changed some rows. The results do not depend on the clock.
#pragma once

#include <initializer_list>
#include <string>
#include <vector>

#include "base/rng.h"

namespace lockstep::sim {

class RandomSql {
 public:
  // Each table has the columns id, a and b.
  static constexpr std::uint64_t kTables = 3;
  static std::string table_name(std::uint64_t number);

  // With `generates_keys`, some inserts leave their rowids to SQLite.
  explicit RandomSql(Rng rng, bool generates_keys = true)
      : rng_(rng), generates_keys_(generates_keys) {}

  // Replaces and fills the tables. Some of the statements may fail.
  std::vector<std::string> schema();
  std::string statement();
  std::string query();
  std::string schema_change();
  // A query whose only value shows every row of the tables.
  static std::string dump();

 private:
  std::string pick(std::initializer_list<const char*> choices);
  std::string table();
  std::string number();
  std::string key();
  std::string value();
  std::string conflict_clause();
  // The column gets each kind of constraint with a probability of `odds` in 8.
  std::string column(const std::string& name, std::uint64_t odds);
  std::string create_table(const std::string& name);
  std::string create_trigger(const std::string& name);
  std::string condition();
  std::string insert(const std::string& verb);
  std::string update(const std::string& verb);
  std::string write();

  Rng rng_;
  bool generates_keys_;
};

}  // namespace lockstep::sim
