// The evolution workload (sim/clients/evolution.h) fills the table `er` partly from queries with
// LIMIT and without ORDER BY. The query plan decides which values such a row gets, but not how many
// rows there are. PlanRows remembers those rows, so that all else in the table can be compared.
#pragma once

#include <cstdint>
#include <set>

#include "sql/result.h"
#include "wire/command.h"

namespace lockstep::sim {

class PlanRows {
 public:
  static constexpr char kTable[] = "er";

  [[nodiscard]] static bool may_add_rows(const wire::Command& command);
  // Such a command has moved the table's highest rowid from `before` to `after`.
  void note(const wire::Command& command, std::int64_t before, std::int64_t after);
  // Replaces the values of those rows by NULL, in kTable as PlainSqlite::tables() returns it.
  void hide_values(sql::CommandResult& table) const;

 private:
  std::set<std::int64_t> rowids_;
};

}  // namespace lockstep::sim
