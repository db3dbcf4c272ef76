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

// The same workload sets e1.c to e2.a of any row of e2 with the same b. The plan chooses that row,
// but b is a % 7 in all of them. This replaces c by c % 7, in e1 as PlainSqlite::tables() returns
// it.
void hide_choice_of_joined_row(sql::CommandResult& table);

}  // namespace lockstep::sim
