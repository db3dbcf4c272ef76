// Draws a schema of three small tables, and statements on it of which about half fail, many after
// they have changed some rows. The results depend on neither the clock nor generated keys.
#pragma once

#include <initializer_list>
#include <string>
#include <vector>

#include "base/rng.h"

namespace lockstep::sim {

class RandomSql {
 public:
  explicit RandomSql(Rng rng) : rng_(rng) {}

  // Creates and fills the tables. Some of the inserts may fail.
  std::vector<std::string> schema();
  std::string statement();
  // A query whose only value shows every row of the tables.
  static std::string dump();

 private:
  std::string pick(std::initializer_list<const char*> choices);
  std::string table();
  std::string number();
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
};

}  // namespace lockstep::sim
