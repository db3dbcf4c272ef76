// The writes that generate rowids and meet constraints.
#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <string>

#include "sim/features/transactions/statements.h"

namespace lockstep::sim::hrana {

Draft SqlGenerator::write_item() {
  constexpr std::array kClauses = {"",         " OR IGNORE", " OR REPLACE",
                                   " OR FAIL", " OR ABORT",  " OR ROLLBACK"};
  const std::string code = draw_code();
  const std::string other = draw_code();
  const sql::Cell value = draw_value();
  const char* const clause = kClauses.at(rng_.below(kClauses.size()));
  switch (rng_.below(7)) {
    case 0:
    case 1:
      return writing(
          fmt::format("INSERT{} INTO hr_items(code, value, op) VALUES(?, ?, ?), (?, 0, 0)", clause),
          {code, value, tag(), other});
    case 2:
      return writing(fmt::format("UPDATE{} hr_items SET code = ?, op = ? WHERE code = ?", clause),
                     {other, tag(), code});
    case 3:
      return writing(
          "INSERT INTO `hr_items` (`code`,`value`,`op`) VALUES (?,?,?) ON CONFLICT (`code`) DO "
          "UPDATE SET "
          "`value`=`excluded`.`value` RETURNING `id`",
          {code, value, tag()});
    case 4:
      return writing("REPLACE INTO hr_items(code, value, op) VALUES(?, ?, ?)",
                     {code, value, tag()});
    default:
      return writing("DELETE FROM hr_items WHERE code = ? AND op < ? RETURNING id, value",
                     {code, tag()});
  }
}

// Most of these do not depend on each other, so their transactions must not conflict. Some fail,
// which a repeat must reproduce.
Draft SqlGenerator::insert() {
  // In two of three bursts, all clients compete for the next rowid or for one name.
  const std::uint64_t kind = focus_kind_ % 3 == 0   ? rng_.below(10)
                             : focus_kind_ % 3 == 1 ? rng_.between(3, 4)
                                                    : rng_.between(5, 9);
  switch (kind) {
    case 0:
    case 1:
      return writing("INSERT INTO hr_bookings(seat, op) VALUES(?, ?) RETURNING id",
                     {draw(1, 3), tag()});
    case 2:
      return writing("INSERT INTO hr_events(what, op) VALUES('visit', ?)", {tag()});
    case 3:
      return writing("INSERT INTO hr_claims(op) VALUES(?)", {tag()});
    case 4:
      // The client's own rowid may be one that a suspended transaction has been told.
      return writing(
          "INSERT INTO hr_claims(id, op) SELECT coalesce(max(id), 0) + 1, ? FROM hr_claims",
          {tag()});
    case 5:
      // Releasing a claim lets a statement succeed that has failed before.
      return writing("DELETE FROM hr_claims WHERE (name = ? OR id % 8 = 0) AND op < ?",
                     {focus_claim_, tag()});
    case 6:
      // The first row stays although the second one fails.
      return writing("INSERT OR FAIL INTO hr_tags VALUES(?, 1, ?), (NULL, 0, 0)",
                     {"f" + draw_code(), tag()});
    default:
      // All but the first client get a constraint error, from a row that may not be committed yet.
      return writing("INSERT INTO hr_claims(name, op) VALUES(?, ?)", {focus_claim_, tag()});
  }
}

Drafts SqlGenerator::inserts() {
  Drafts all;
  for (std::uint64_t left = rng_.between(1, focus_kind_ % 3 == 0 ? 3 : 2); left > 0; --left)
    all.push_back(insert());
  return all;
}

}  // namespace lockstep::sim::hrana
