#include "tests/sim/statements/random_sql.h"

namespace lockstep::sim {
namespace {

constexpr int kTables = 3;

// The elements of a braced list are evaluated in order, unlike the operands of +.
std::string concatenate(std::initializer_list<std::string> parts) {
  std::string text;
  for (const std::string& part : parts) text += part;
  return text;
}

}  // namespace

std::string RandomSql::pick(std::initializer_list<const char*> choices) {
  return choices.begin()[rng_.below(choices.size())];
}

std::string RandomSql::table() {
  return "t" + std::to_string(rng_.below(kTables));
}

std::string RandomSql::number() {
  return std::to_string(rng_.between(1, 9));
}

std::string RandomSql::value() {
  return rng_.chance(4, 5) ? number() : pick({"NULL", "'n/a'", "2.5", "-1"});
}

std::string RandomSql::conflict_clause() {
  if (rng_.chance(1, 2)) return "";
  return " ON CONFLICT " + pick({"ROLLBACK", "FAIL", "IGNORE", "REPLACE"});
}

std::string RandomSql::column(const std::string& name, std::uint64_t odds) {
  std::string text = name + " INT";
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
  const std::string event = pick({"INSERT", "UPDATE", "DELETE"});
  std::string text = concatenate({"CREATE TRIGGER ", name, pick({" BEFORE ", " AFTER "}), event,
                                  " ON ", table(), " BEGIN ", write(), ";"});
  if (rng_.chance(2, 3))
    text += concatenate({" SELECT RAISE(",
                         pick({"IGNORE", "ABORT, 'no'", "FAIL, 'no'", "ROLLBACK, 'no'"}),
                         ") WHERE ", event == "INSERT" ? "new" : "old", ".id >= ", number(), ";"});
  return text + " END";
}

std::vector<std::string> RandomSql::schema() {
  std::vector<std::string> all;
  for (int i = 0; i < kTables; ++i) all.push_back(create_table("t" + std::to_string(i)));
  // Most rows satisfy every constraint, and `a * 1.5` is an integer in the first one.
  for (int id = 2; id <= 8; ++id)
    for (int i = 0; i < kTables; ++i)
      all.push_back(concatenate({"INSERT INTO t", std::to_string(i), " VALUES(", std::to_string(id),
                                 ", ", std::to_string(id), ", ", number(), ")"}));
  for (std::uint64_t i = rng_.below(3); i > 0; --i)
    all.push_back(create_trigger("g" + std::to_string(i)));
  return all;
}

std::string RandomSql::condition() {
  if (rng_.chance(1, 2)) return "";
  return concatenate({" WHERE ", pick({"id", "a"}), pick({" < ", " > ", " = "}), number()});
}

std::string RandomSql::insert(const std::string& verb) {
  std::string text = concatenate({verb, " INTO ", table(), "(id, a, b) "});
  if (rng_.chance(1, 5))
    return text + concatenate({"SELECT id + ", number(), ", a * 1.5, b FROM ", table(),
                               " ORDER BY id LIMIT 4"});
  text += "VALUES";
  for (std::uint64_t rows = rng_.between(1, 4); rows > 0; --rows)
    text += concatenate({"(", rng_.chance(1, 12) ? "'x'" : std::to_string(rng_.between(1, 20)),
                         ", ", value(), ", ", value(), rows > 1 ? "), " : ")"});
  if (rng_.chance(1, 5)) text += " ON CONFLICT DO UPDATE SET a = " + value();
  return text;
}

std::string RandomSql::update(const std::string& verb) {
  return concatenate({verb, " ", table(), " SET ",
                      pick({"a = a * 1.5", "b = b * 1.5", "a = b", "b = 5 - b", "id = id + 1",
                            "a = nullif(a, 7)", "b = abs(-9223372036854775807 - (id > 4))"}),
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

std::string RandomSql::dump() {
  constexpr char kRow[] = "format(' (%s,%s,%s)', quote(id), quote(a), quote(b))";
  std::string text = "SELECT ''";
  for (int i = 0; i < kTables; ++i) {
    const std::string name = "t" + std::to_string(i);
    text += concatenate({" || ' ", name, ":' || (SELECT coalesce(group_concat(", kRow,
                         ", ''), '') FROM (SELECT * FROM ", name, " ORDER BY id))"});
  }
  return text;
}

}  // namespace lockstep::sim
