#include "sim/features/sql/random_sql.h"

#include <utility>

#include "sim/oracles/plain_sqlite.h"

namespace lockstep::sim {
namespace {

// The elements of a braced list are evaluated in order, unlike the operands of +.
std::string concatenate(std::initializer_list<std::string> parts) {
  std::string text;
  for (const std::string& part : parts) text += part;
  return text;
}

}  // namespace

std::string RandomSql::table_name(std::uint64_t number) {
  return kGeneratedPrefix + std::to_string(number);
}

std::string RandomSql::pick(std::initializer_list<const char*> choices) {
  return choices.begin()[rng_.below(choices.size())];
}

std::string RandomSql::table() {
  return table_name(rng_.below(kTables));
}

std::string RandomSql::number() {
  return std::to_string(rng_.between(1, 9));
}

std::string RandomSql::key() {
  if (generates_keys_ && rng_.chance(1, 4)) return "NULL";
  return rng_.chance(1, 12) ? "'x'" : std::to_string(rng_.between(1, 20));
}

std::string RandomSql::value() {
  return rng_.chance(4, 5) ? number() : pick({"NULL", "'n/a'", "'N/A'", "2.5", "-1"});
}

std::string RandomSql::conflict_clause() {
  if (rng_.chance(1, 2)) return "";
  return " ON CONFLICT " + pick({"ROLLBACK", "FAIL", "IGNORE", "REPLACE"});
}

std::string RandomSql::column(const std::string& name, std::uint64_t odds) {
  std::string text = name + pick({" INT", " INT", " INT", " TEXT COLLATE NOCASE"});
  if (rng_.chance(odds, 8)) text += " NOT NULL" + conflict_clause();
  if (rng_.chance(odds, 8)) text += " UNIQUE" + conflict_clause();
  if (rng_.chance(odds, 8)) text += " CHECK(" + name + " > 0)";
  if (rng_.chance(odds, 8))
    text += concatenate({" REFERENCES ", table(), " ON ", pick({"DELETE", "UPDATE"}), " ",
                         pick({"CASCADE", "SET NULL", "SET DEFAULT", "RESTRICT", "NO ACTION"}),
                         rng_.chance(1, 8) ? " DEFERRABLE INITIALLY DEFERRED" : ""});
  return text;
}

std::string RandomSql::create_table(const std::string& name) {
  const std::string options =
      pick({"", "STRICT", "STRICT", "WITHOUT ROWID", "STRICT, WITHOUT ROWID"});
  const bool counts = !options.contains("ROWID") && rng_.chance(1, 4);
  // SQLite handles a failure differently if the statement has no constraint that could abort it.
  const std::uint64_t odds = rng_.below(3);
  return concatenate(
      {"CREATE TABLE ", name, "(id INTEGER PRIMARY KEY", conflict_clause(),
       counts ? " AUTOINCREMENT, " : ", ", column("a", odds), ", ", column("b", odds),
       pick({"", "", ", c INT AS (a * 2)", ", c INT AS (a / 2.0) STORED"}), ") ", options});
}

std::string RandomSql::create_trigger(const std::string& name) {
  // A trigger that adds a row for each row would make the tables grow exponentially.
  const bool generated_keys = std::exchange(generates_keys_, false);
  const std::string event = pick({"INSERT", "UPDATE", "DELETE"});
  std::string text = concatenate({"CREATE TRIGGER ", name, pick({" BEFORE ", " AFTER "}), event,
                                  " ON ", table(), " BEGIN ", write(), ";"});
  if (rng_.chance(2, 3))
    text += concatenate({" SELECT RAISE(",
                         pick({"IGNORE", "ABORT, 'no'", "FAIL, 'no'", "ROLLBACK, 'no'"}),
                         ") WHERE ", event == "INSERT" ? "new" : "old", ".id >= ", number(), ";"});
  generates_keys_ = generated_keys;
  return text + " END";
}

std::vector<std::string> RandomSql::schema() {
  std::vector<std::string> all;
  // A foreign key can keep a table from being dropped before its children are.
  for (std::uint64_t i = 0; i < 2 * kTables; ++i)
    all.push_back("DROP TABLE IF EXISTS " + table_name(i % kTables));
  for (std::uint64_t i = 0; i < kTables; ++i) all.push_back(create_table(table_name(i)));
  // Most rows satisfy every constraint, and `a * 1.5` is an integer in the first one.
  for (int id = 2; id <= 8; ++id)
    for (std::uint64_t i = 0; i < kTables; ++i)
      all.push_back(concatenate({"INSERT INTO ", table_name(i), " VALUES(", std::to_string(id),
                                 ", ", std::to_string(id), ", ", value(), ")"}));
  for (std::uint64_t i = rng_.below(3); i > 0; --i)
    all.push_back(create_trigger(table_name(i) + "_trigger"));
  return all;
}

std::string RandomSql::condition() {
  if (rng_.chance(1, 2)) return "";
  if (rng_.chance(1, 4))
    return concatenate({" WHERE id ", pick({"IN", "NOT IN"}), " (SELECT b FROM ", table(), ")"});
  return concatenate({" WHERE ", pick({"id", "a"}), pick({" < ", " > ", " = "}), number()});
}

std::string RandomSql::insert(const std::string& verb) {
  std::string text = concatenate({verb, " INTO ", table(), "(id, a, b) "});
  if (rng_.chance(1, 5))
    return text + concatenate({"SELECT id + ", number(), ", a * 1.5, b FROM ", table(),
                               " ORDER BY id LIMIT 4"});
  text += "VALUES";
  for (std::uint64_t rows = rng_.between(1, 4); rows > 0; --rows)
    text += concatenate({"(", key(), ", ", value(), ", ", value(), rows > 1 ? "), " : ")"});
  if (rng_.chance(1, 5)) text += " ON CONFLICT DO UPDATE SET a = " + value();
  return text;
}

std::string RandomSql::update(const std::string& verb) {
  return concatenate({verb, " ", table(), " SET ",
                      pick({"a = a * 1.5", "b = b * 1.5", "a = b", "b = b + 1", "b = 3",
                            "b = upper(b)", "b = 5 - b", "id = id + 1", "a = nullif(a, 7)",
                            "b = abs(-9223372036854775807 - (id > 4))"}),
                      condition()});
}

std::string RandomSql::write() {
  const std::string on_conflict =
      rng_.chance(1, 2) ? "" : " OR " + pick({"ROLLBACK", "ABORT", "FAIL", "IGNORE", "REPLACE"});
  const std::uint64_t kind = rng_.below(7);
  if (kind == 0) return concatenate({"DELETE FROM ", table(), condition()});
  return kind < 4 ? insert("INSERT" + on_conflict) : update("UPDATE" + on_conflict);
}

std::string RandomSql::statement() {
  return concatenate({write(), rng_.chance(1, 6) ? " RETURNING id" : ""});
}

std::string RandomSql::query() {
  switch (rng_.below(5)) {
    case 0:
      return concatenate({"SELECT * FROM ", table(), condition(), " ORDER BY id"});
    case 1:
      return concatenate(
          {"SELECT count(*), max(", pick({"id", "a", "b"}), ") FROM ", table(), condition()});
    case 2:
      return concatenate({"SELECT x.id, y.b FROM ", table(), " x ", pick({"JOIN ", "LEFT JOIN "}),
                          table(), " y ON y.", pick({"id", "a"}),
                          " = x.b ORDER BY x.id, y.id LIMIT 8"});
    default:
      return dump();
  }
}

std::string RandomSql::schema_change() {
  const std::string name = table();
  if (rng_.chance(1, 4))
    return concatenate({"ALTER TABLE ", name, " ADD COLUMN d INT DEFAULT ", number()});
  return rng_.chance(1, 2) ? "DROP TRIGGER " + name + "_trigger"
                           : create_trigger(name + "_trigger");
}

std::string RandomSql::dump() {
  constexpr char kRow[] = "format(' (%s,%s,%s)', quote(id), quote(a), quote(b))";
  std::string text = "SELECT ''";
  for (std::uint64_t i = 0; i < kTables; ++i) {
    const std::string name = table_name(i);
    text += concatenate({" || ' ", name, ":' || (SELECT coalesce(group_concat(", kRow,
                         ", ''), '') FROM (SELECT * FROM ", name, " ORDER BY id))"});
  }
  return text;
}

}  // namespace lockstep::sim
