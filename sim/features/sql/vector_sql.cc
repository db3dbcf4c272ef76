#include "sim/features/sql/vector_sql.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "sim/machine/util/draws.h"

namespace lockstep::sim {

VectorTable::VectorTable(std::string name, Rng rng)
    : name_(std::move(name)),
      rng_(rng),
      type_(one_of<const char*>(rng_, {"32", "32", "32", "64", "16", "b16", "8", "1bit"})),
      size_(one_of<std::size_t>(rng_, {3, 3, 16, 37})),
      is_l2_(type_ != "1bit" && rng_.chance(1, 2)),
      has_rowid_(rng_.chance(3, 4)),
      condition_(one_of<const char*>(rng_, {"", "", "id % 3 > 0", "x < y OR z = 0"})),
      has_trigger_(rng.derive("trigger").chance(1, 3)) {}

std::vector<std::string> VectorTable::schema() const {
  std::vector<std::string> statements = {
      "CREATE TABLE IF NOT EXISTS vec_found(id INTEGER PRIMARY KEY, ids)",
      fmt::format("CREATE TABLE IF NOT EXISTS {}(id INTEGER PRIMARY KEY, x, y, z, is_wrong, "
                  "v F{}_BLOB({})){}",
                  name_, type_, size_, has_rowid_ ? "" : " WITHOUT ROWID"),
      fmt::format("CREATE INDEX IF NOT EXISTS {0}_idx ON {0}(libsql_vector_idx(v{1})){2}{3}", name_,
                  is_l2_ ? ", 'metric=l2'" : "", condition_.empty() ? "" : " WHERE ", condition_)};
  if (has_trigger_)
    statements.push_back(fmt::format(
        "CREATE TRIGGER IF NOT EXISTS {0}_fails BEFORE UPDATE OF x ON {0} WHEN new.x > 2 "
        "BEGIN INSERT OR FAIL INTO vec_found VALUES(new.x, 0), (new.x, 1); END",
        name_));
  return statements;
}

// The few values give duplicates and ties.
VectorTable::Point VectorTable::point() {
  if (rng_.chance(1, 12)) return {};
  const auto draw = [this] { return static_cast<int>(rng_.below(5)) - 2; };
  return {draw(), draw(), draw()};
}

std::string VectorTable::vector_at(Point at, std::size_t size) {
  std::string text = fmt::format("'[{}, {}, {}", at.x, at.y, at.z);
  for (std::size_t i = 3; i < size; ++i) text += ",0";
  text += "]'";
  return type_ == "32" && rng_.chance(1, 4) ? text : fmt::format("vector{}({})", type_, text);
}

std::string VectorTable::wrong_vector(Point at) {
  if (rng_.chance(1, 2)) return vector_at(at, size_ + 1);
  return one_of<const char*>(rng_, {"'[1,'", "7", "x'0102'", "x''"});
}

std::string VectorTable::row() {
  const Point at = point();
  const bool is_wrong = rng_.chance(1, 300);
  std::string value = is_wrong ? wrong_vector(at) : vector_at(at, size_);
  if (!is_wrong && rng_.chance(1, 8)) value = "NULL";
  return fmt::format("({}, {}, {}, {}, {}, {})", rng_.between(1, 200), at.x, at.y, at.z,
                     is_wrong ? ++wrong_vectors_ : 0, value);
}

// Every condition of an index holds for this id and z.
std::string VectorTable::wrong_write() {
  std::string text = fmt::format("REPLACE INTO {} VALUES ", name_);
  for (std::uint64_t rows = rng_.below(3); rows > 0; --rows) text.append(row()).append(", ");
  const std::uint64_t id = 3 * rng_.below(60) + 1;
  return text + fmt::format("({}, 0, 0, 0, {}, {})", id, ++wrong_vectors_, wrong_vector({}));
}

std::string VectorTable::failing_write() {
  return fmt::format("UPDATE {} SET x = {}", name_, rng_.between(3, 1'000));
}

std::string VectorTable::cleanup() const {
  return fmt::format("DELETE FROM {} WHERE is_wrong", name_);
}

std::string VectorTable::write() {
  // This moves wrong rows into and out of a partial index, and keeps their vectors.
  if (rng_.chance(1, 8)) return fmt::format("UPDATE {} SET z = 1 - z WHERE is_wrong", name_);
  if (rng_.chance(1, 12)) {
    const std::uint64_t id = rng_.between(1, 200);
    // The vector must differ from every earlier one, or the row would merely keep it.
    return fmt::format("UPDATE {0} SET is_wrong = {1}, v = 'wrong {1}' WHERE id = {2}", name_,
                       ++wrong_vectors_, id);
  }
  if (rng_.chance(1, 3)) {
    const std::string rows = fmt::format("WHERE is_wrong OR id % 9 = {}", rng_.below(9));
    if (rng_.chance(1, 2)) return fmt::format("DELETE FROM {} {}", name_, rows);
    const Point at = point();
    return fmt::format("UPDATE {} SET x = {}, y = {}, z = {}, is_wrong = 0, v = {} {}", name_, at.x,
                       at.y, at.z, vector_at(at, size_), rows);
  }
  std::string text = fmt::format("REPLACE INTO {} VALUES {}", name_, row());
  for (std::uint64_t rows = rng_.between(20, 80); rows > 0; --rows) text.append(", ").append(row());
  return text;
}

// Integers give the order wherever rounding cannot change it. Otherwise the scalar functions do,
// which tests/e2e/transactions/vectors_test compares with libSQL's.
std::string VectorTable::distance_to(Point at, const std::string& query) const {
  if (type_ == "1bit")
    return fmt::format("((x > 0) <> {}) + ((y > 0) <> {}) + ((z > 0) <> {})", at.x > 0, at.y > 0,
                       at.z > 0);
  if (is_l2_ && type_ != "8")
    return fmt::format("(x - {0}) * (x - {0}) + (y - {1}) * (y - {1}) + (z - {2}) * (z - {2})",
                       at.x, at.y, at.z);
  return fmt::format("vector_distance_{}(v, {})", is_l2_ ? "l2" : "cos", query);
}

// In a third of the searches, the arguments are the columns of another table. Each of its rows
// differs from the one before it in one argument at most.
VectorTable::Search VectorTable::search() {
  const auto draw_k = [this] { return one_of(rng_, {0, 1, 3, 3, 10, 1'000}); };
  Point at = point();
  std::string query = vector_at(at, size_);
  int k = draw_k();
  const std::string rows =
      fmt::format("{} WHERE ({})", name_, condition_.empty() ? "1" : condition_);
  std::vector<std::string> arguments;
  std::vector<std::string> nearest;
  for (std::uint64_t left = rng_.chance(1, 3) ? rng_.between(2, 3) : 1; left > 0; --left) {
    arguments.push_back(fmt::format("('{}_idx', {}, {})", name_, query, k));
    nearest.push_back(
        fmt::format("SELECT id FROM (SELECT id FROM {} AND NOT is_wrong AND v IS NOT NULL ORDER BY "
                    "{} NULLS LAST, id LIMIT {})",
                    rows, distance_to(at, query), k));
    if (rng_.chance(1, 2)) {
      k = draw_k();
    } else {
      at = point();
      query = vector_at(at, size_);
    }
  }
  const bool has_columns = arguments.size() > 1;
  std::string found = "json_group_array(s.id) FROM ";
  found += has_columns
               ? fmt::format("(VALUES {}) q, vector_top_k(q.column1, q.column2, q.column3) s",
                             fmt::join(arguments, ", "))
               : fmt::format("vector_top_k{} s", arguments.front());
  if (rng_.chance(1, 2))
    found += fmt::format(" {}JOIN {} t ON t.id = s.{}", has_columns ? "CROSS " : "", name_,
                         rng_.chance(1, 2) ? "id" : "rowid");
  return {.wrong_rows =
              fmt::format("SELECT json_group_array(id ORDER BY id) FROM {} AND is_wrong", rows),
          .expected = fmt::format("SELECT json_group_array(id) FROM ({})",
                                  fmt::join(nearest, " UNION ALL ")),
          .read = "SELECT " + found,
          .write = fmt::format("REPLACE INTO vec_found SELECT 1, {} RETURNING ids", found)};
}

}  // namespace lockstep::sim
