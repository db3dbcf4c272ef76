#include "shell/util/splitter.h"

#include <gtest/gtest.h>

#include <vector>

#include "shell/util/kind.h"

namespace lockstep::shell {
namespace THIS_FILE {

using Texts = std::vector<std::string>;

// In pieces of `step` bytes; what is left at the end comes last.
Texts split(std::string_view text, std::size_t step = 1000) {
  Splitter splitter;
  Texts found;
  for (std::size_t at = 0; at < text.size(); at += step) {
    splitter.add(text.substr(at, step));
    while (const auto statement = splitter.next()) found.push_back(statement->sql);
  }
  if (const auto statement = splitter.rest()) found.push_back(statement->sql);
  return found;
}

TEST(Splitter, a_semicolon_ends_a_statement_unless_it_is_quoted) {
  const std::vector<std::pair<std::string, Texts>> cases = {
      {"SELECT 1; SELECT 2", {"SELECT 1", "SELECT 2"}},
      {";;  ;\n", {}},
      {"SELECT 'a;b', \"c;d\", `e;f`, [g;h]; x", {"SELECT 'a;b', \"c;d\", `e;f`, [g;h]", "x"}},
      {"SELECT 'it''s; so'; x", {"SELECT 'it''s; so'", "x"}},
      {"-- one; two\nSELECT 1 -- three;\n+ 2; /* ; */ y", {"SELECT 1 -- three;\n+ 2", "y"}},
      {"/**/ /***/ /* * / ; */ a /* ; **/; b", {"a /* ; **/", "b"}},
      {"SELECT 2-1, 4/2, a->'$.b;'; -", {"SELECT 2-1, 4/2, a->'$.b;'", "-"}},
      {"-- only this", {}},
      {"/* never closed; SELECT 1;", {}},
      {"SELECT 'never closed; SELECT 1;\n", {"SELECT 'never closed; SELECT 1;"}},
      {"\"\";''", {"\"\"", "''"}},
      {"sélect; Ω;", {"sélect", "Ω"}},
  };
  for (const auto& [text, expected] : cases)
    for (const std::size_t step : {1U, 2U, 3U, 1000U})
      EXPECT_EQ(split(text, step), expected) << text;
}

TEST(Splitter, a_trigger_ends_with_its_end) {
  const std::string trigger =
      "CREATE TEMP TRIGGER t AFTER INSERT ON x BEGIN\n"
      "  INSERT INTO y VALUES(CASE WHEN 1 THEN 2 END); -- END;\n"
      "  SELECT CASE 1 WHEN 1 THEN 2\nEND;\n"
      "  UPDATE y SET \"end\" = 1;\nEND";
  for (const std::size_t step : {1U, 5U, 1000U}) {
    EXPECT_EQ(split(trigger + ";SELECT 1", step), (Texts{trigger, "SELECT 1"}));
    EXPECT_EQ(split("explain query plan " + trigger + " ; z", step),
              (Texts{"explain query plan " + trigger, "z"}));
  }
  EXPECT_EQ(split("CREATE TABLE trigger_begin(a); SELECT 1").size(), 2U);
  // A slip of the pen does not swallow the rest of a script.
  EXPECT_EQ(split("CREATE TRIGGER t AFTER INSERT ON x SELECT 1; SELECT 2; SELECT 3").size(), 3U);
  // BEGIN of a transaction is no trigger's.
  EXPECT_EQ(split("BEGIN; INSERT INTO x VALUES(1); END; SELECT 1").size(), 4U);
}

TEST(Splitter, knows_lines_and_whether_a_statement_is_open) {
  Splitter splitter;
  splitter.add("\n-- c\nSELECT\n 1;\n\n/* a\n b */ x\n");
  EXPECT_EQ(splitter.next()->line, 3U);
  EXPECT_FALSE(splitter.next());
  EXPECT_TRUE(splitter.is_inside());
  EXPECT_FALSE(splitter.is_nested());
  EXPECT_EQ(splitter.rest()->line, 7U);
  EXPECT_FALSE(splitter.is_inside());
  for (const char* open : {"SELECT (1,\n", "SELECT 'a\n", "/* a\n", "x [b\n"}) {
    Splitter other;
    other.add(open);
    EXPECT_FALSE(other.next());
    EXPECT_TRUE(other.is_inside() && other.is_nested()) << open;
  }
}

TEST(Kind, tells_transactions_and_reads_apart) {
  const std::vector<std::pair<const char*, Kind>> cases = {
      {"BEGIN", Kind::begin},
      {"begin /* x */ immediate -- y\n transaction", Kind::begin},
      {"BEGIN nonsense", Kind::other},
      {"COMMIT", Kind::commit},
      {"end transaction", Kind::commit},
      {"ROLLBACK", Kind::rollback},
      {"ROLLBACK TO a", Kind::rollback_to},
      {"ROLLBACK TRANSACTION TO SAVEPOINT a", Kind::rollback_to},
      {"SELECT 1", Kind::read},
      {"select", Kind::read},
      {"selector", Kind::other},
      {"EXPLAIN DELETE FROM x", Kind::read},
      {"WITH a AS (SELECT 1) DELETE FROM x", Kind::other},
      {"WITH RECURSIVE \"delete\"(i) AS (SELECT ')'), b AS (VALUES(1)) SELECT 1", Kind::read},
      {"with a as (select 1", Kind::other},
      {"PRAGMA foreign_keys=OFF", Kind::foreign_keys_off},
      {"pragma main . foreign_keys ( on )", Kind::foreign_keys_on},
      {"PRAGMA foreign_keys", Kind::other},
      {"PRAGMA foreign_keys=maybe", Kind::other},
      {"PRAGMA foreign_key_list=x", Kind::other},
      {"/*", Kind::other},
  };
  for (const auto& [sql, kind] : cases) EXPECT_EQ(kind_of(sql), kind) << sql;
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
