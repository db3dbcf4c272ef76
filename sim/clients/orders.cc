#include "sim/clients/orders.h"

#include <array>
#include <span>
#include <string_view>

namespace lockstep::sim {
namespace {

// In a pattern, each of these signs stands for one of its list.
// `#`
constexpr std::array kKeys = {"1", "2", "3", "4", "5", "6"};
// `!`
constexpr std::array kConflicts = {"", "", "", "OR IGNORE", "OR REPLACE", "OR FAIL", "OR ROLLBACK"};
// `^`
constexpr std::array kEndings = {"", "", "", " RETURNING *", " RETURNING rowid, changes()"};
// `~`, in JSON
constexpr std::array kValues = {"#",    "-#.5", "null",      "true",        "9007199254740993",
                                "\"\"", "[]",   "[0,#,255]", "\"x'0#ff'\"", "\"a\\u0000#\""};
// `%`
constexpr std::array kChanges = {
    "INSERT ! INTO buyer(id, name) VALUES(#, 'b#')^",
    "INSERT ! INTO buyer(name) VALUES(random()), ('b#')^",
    "INSERT ! INTO orders(buyer, n) VALUES(#, #)^",
    "INSERT ! INTO orders(buyer, n) VALUES(#, 1), (#, # - 3)^",
    "INSERT INTO orders(buyer, n) VALUES(last_insert_rowid(), 1)^",
    "INSERT INTO note(a, b) VALUES(last_insert_rowid(), changes() + 100 * total_changes())^",
    "INSERT ! INTO note(buyer, a) VALUES(#, unixepoch('subsec'))^",
    "UPDATE ! orders SET n = n - 2 WHERE buyer <= #^",
    "UPDATE ! buyer SET id = # WHERE id = #^",
    "DELETE FROM buyer WHERE id = #^",
    "DELETE FROM orders WHERE buyer >= #^",
    "SELECT last_insert_rowid(), changes(), total_changes(), count(*) FROM orders",
};
// `|`: the next statement is of the same text, or of its own.
constexpr std::array kSeams = {"; ", "\",\"", "\",\""};
// `&`
constexpr std::array kControls = {"BEGIN",
                                  "COMMIT",
                                  "ROLLBACK",
                                  "SAVEPOINT a",
                                  "RELEASE a",
                                  "ROLLBACK TO a",
                                  "PRAGMA foreign_keys=0",
                                  "PRAGMA foreign_keys=1",
                                  "PRAGMA defer_foreign_keys=1",
                                  "PRAGMA user_version=#",
                                  "SELECT * FROM nowhere",
                                  "/* nothing */"};

constexpr std::array kByHand = {
    R"("BEGIN|%|%|COMMIT")",
    R"("&|BEGIN|%|%|COMMIT")",
    R"("BEGIN|%|&|%|&")",
    R"("SAVEPOINT a|%|ROLLBACK TO a|%|RELEASE a")",
    R"("SAVEPOINT a|%|%|RELEASE a")",
    R"("&|%")",
    R"("%|&")",
};
constexpr std::array kBound = {
    R"j(["INSERT INTO note(a, b) VALUES(?, ?)^", ~, ~])j",
    R"j(["INSERT INTO note(a, b) VALUES(?2, ?1)", ~, ~, ~])j",
    R"j(["INSERT INTO note(a) VALUES(?); INSERT INTO note(a, b) VALUES(?, ?)", ~, ~, ~])j",
    R"j(["INSERT INTO note(a) VALUES(?); INSERT INTO note(a, b) VALUES(?, ?)", ~, ~])j",
    R"j(["INSERT INTO note(a, b) VALUES(:a, @b)", {"b": ~, "a": ~}])j",
    R"j(["INSERT INTO note(a, b) VALUES(:a, @b)", {"a": ~, "other": ~}])j",
    R"j(["INSERT INTO note(a, b) VALUES($a, :a)", {"a": ~, "b": ~}])j",
};
constexpr std::array kPlain = {R"("%")", R"("%")", R"("%|%")"};

// The tables of the other clients change most often: a transaction that does not hold shows there.
// What counts to some hundred takes more steps than a read has on trial (node/read/read_pool.h).
constexpr std::array kQuestions = {
    R"j("SELECT * FROM buyer ORDER BY id")j",
    R"j("SELECT rowid, * FROM note ORDER BY 1 DESC LIMIT #")j",
    R"j(["SELECT n, ? FROM orders WHERE buyer <= ? ORDER BY rowid", ~, #])j",
    R"j(["SELECT :a, typeof(@b)", {"b": ~, "a": ~}])j",
    R"j(["SELECT ?, ?", ~])j",
    R"j("SELECT * FROM nowhere")j",
    R"j("SELECT * FROM kv", "SELECT count(*) FROM note, noise", "SELECT * FROM kv")j",
    R"j("WITH w(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM w LIMIT #00) SELECT sum(i) FROM w")j",
};

using Patterns = std::span<const char* const>;

void expand(Rng& rng, Patterns patterns, std::string& out) {
  constexpr std::string_view kSigns = "#!^~%|&";
  constexpr std::array<Patterns, kSigns.size()> kLists = {kKeys,    kConflicts, kEndings, kValues,
                                                          kChanges, kSeams,     kControls};
  for (const char c : std::string_view(patterns[rng.below(patterns.size())])) {
    if (kSigns.contains(c))
      expand(rng, kLists[kSigns.find(c)], out);
    else
      out += c;
  }
}

}  // namespace

std::vector<std::string> orders_schema() {
  return {"CREATE TABLE IF NOT EXISTS buyer(id INTEGER PRIMARY KEY, name TEXT UNIQUE)",
          "CREATE TABLE IF NOT EXISTS orders(buyer REFERENCES buyer DEFERRABLE INITIALLY DEFERRED, "
          "n INT CHECK(n > 0))",
          "CREATE TABLE IF NOT EXISTS note(buyer REFERENCES buyer ON DELETE SET NULL, a, b)"};
}

std::string orders_body(Rng& rng) {
  constexpr std::array<Patterns, 6> kKinds = {kPlain, kPlain, kPlain, kBound, kBound, kByHand};
  std::string body;
  do {
    body += body.empty() ? '[' : ',';
    expand(rng, kKinds[rng.below(kKinds.size())], body);
  } while (rng.chance(1, 3));
  return body + "]";
}

std::string orders_questions(Rng& rng) {
  std::string body;
  do {
    body += body.empty() ? '[' : ',';
    expand(rng, kQuestions, body);
  } while (rng.chance(1, 2));
  return body + "]";
}

}  // namespace lockstep::sim
