#include "sim/features/transactions/oracles/iterated_tables.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>

namespace lockstep::sim::hrana {

std::set<std::uint32_t> iterated_tables(PlainSession& session, const Statement& statement) {
  constexpr std::array kOpens = {"'OpenRead'", "'OpenWrite'", "'ReopenIdx'"};
  constexpr std::array kMoves = {"'Rewind'", "'Last'", "'Next'", "'Prev'", "'Count'"};
  if ((statement.role != Role::read && statement.role != Role::write) ||
      statement.sql.starts_with("PRAGMA"))
    return {};
  std::map<std::string, std::uint32_t> table_of_root;
  const Outcome roots = session.run({.sql = "SELECT a.rootpage, t.rootpage FROM sqlite_schema a "
                                            "JOIN sqlite_schema t ON t.name = a.tbl_name"});
  for (const auto& row : roots.rows)
    table_of_root[row.at(0)] = static_cast<std::uint32_t>(std::stoul(row.at(1)));

  // Each row has an address, an opcode and the operands. The program of a trigger begins at 0.
  const Outcome code =
      session.run({.sql = "EXPLAIN " + statement.sql, .arguments = statement.arguments});
  std::set<std::uint32_t> tables;
  std::map<std::string, std::uint32_t> table_of_cursor;
  int skipped_until = 0;
  for (const auto& row : code.rows) {
    const int address = std::stoi(row.at(0));
    const std::string& opcode = row.at(1);
    if (address == 0) {
      table_of_cursor.clear();
      skipped_until = 0;
    }
    if (address < skipped_until) continue;
    if (opcode == "'FkIfZero'") skipped_until = std::stoi(row.at(3));
    if (std::ranges::count(kOpens, opcode) > 0)
      table_of_cursor[row.at(2)] = table_of_root[row.at(3)];
    if (std::ranges::count(kMoves, opcode) > 0) tables.insert(table_of_cursor[row.at(2)]);
  }
  tables.erase(0);
  return tables;
}

}  // namespace lockstep::sim::hrana
