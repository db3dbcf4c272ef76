// The SQL tokenizer and splitter, compared with SQLite itself.
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "base/text/sql_splitter.h"
#include "base/text/sql_tokens.h"
#include "fuzz/scanner_oracle.h"

namespace lockstep {
namespace THIS_FILE {

using Texts = std::vector<std::string>;

constexpr char kMark[] = "\xEF\xBB\xBF";

Texts split(std::string_view text, std::size_t step = 1000) {
  Texts found;
  for (SplitStatement& statement : split_in_pieces(text, step))
    found.push_back(std::move(statement.sql));
  return found;
}

std::string_view pick(Rng& rng, const auto& choices) {
  return choices.at(rng.below(choices.size()));
}

// Returns valid statements, with any kind of blank between their tokens.
std::string valid_script(Rng& rng) {
  constexpr auto kStatements = std::to_array<std::string_view>(
      {"SELECT 'a;''b' , x'0a' , 1.5e-3 AS [c;] , \"a\" ->> '$' FROM `t`", "BEGIN", "END",
       "SELECT :end , $a::b(;'--) , ?7", "PRAGMA cache_size == 1", "CREATE TABLE trigger ( end )",
       "CREATE TRIGGER g INSERT ON t BEGIN SELECT CASE 1 WHEN 1 THEN 2 END ; SELECT 1 end ; END",
       "explain query plan create temporary trigger begin DELETE ON t BEGIN SELECT 'end' ; end",
       "CREATE VIRTUAL TABLE v USING m ( a ; ( b ; ) ; END )", "EXPLAIN DELETE FROM t", ""});
  constexpr auto kBlanks = std::to_array<std::string_view>(
      {"\n", "\r\n", "\f", "\t", "/**/", "/* ; ' **/", "-- ; \" /*\n", " \v", " \xEF\xBB\xBF"});
  const bool is_plain = rng.chance(1, 3);
  std::string script;
  for (std::uint64_t count = rng.between(1, 3); count > 0; --count)
    for (const char c : std::string(pick(rng, kStatements)) + " ; ")
      script +=
          c == ' ' && !is_plain && rng.chance(1, 3) ? pick(rng, kBlanks) : std::string_view(&c, 1);
  return script;
}

std::string any_text(Rng& rng) {
  constexpr auto kBytes = std::to_array<std::string_view>(
      {";", ";", " ",  "\n", "\v", "'", "\"", "`", "[", "]", "-",    "-",        "/",
       "*", "(", ")",  "x",  "e",  "0", "1",  "_", ".", "+", "$",    ":",        "::",
       "?", "#", "@a", "<",  ">",  "=", "!",  "|", "^", "é", "\xEF", "\xEF\xBB", kMark});
  constexpr auto kWords = std::to_array<std::string_view>(
      {"CREATE ", "create trigger ", "TEMP ", "TRIGGER ", "EXPLAIN ", "END ", "; END ", ";", ";",
       "'end'", "a ", "(", ")", "-- ;\n", "/* ; */", "CREATE VIRTUAL "});
  const std::uint64_t words_in_eight = rng.below(3) * 4;
  std::string text;
  for (std::uint64_t count = rng.between(1, 12); count > 0; --count)
    text += rng.chance(words_in_eight, 8) ? pick(rng, kWords) : pick(rng, kBytes);
  return text;
}

TEST(SqlScanner, reads_generated_text_as_sqlite_does) {
  ScannerOracle oracle;
  for (std::uint64_t seed = 0; seed < 5000; ++seed) {
    Rng rng(seed);
    std::string text = seed % 10 == 0 ? valid_script(rng) : any_text(rng);
    if (seed % 20 == 0) {
      const std::size_t place = rng.below(text.size());
      text.insert(place, any_text(rng));
    }
    ASSERT_EQ(oracle.difference(text, rng.between(1, 5)), "") << "seed " << seed << ": " << text;
  }
  EXPECT_GT(oracle.counts().tokens, 20'000U);
  EXPECT_GT(oracle.counts().tails, 500U);
  EXPECT_GT(oracle.counts().completions, 1000U);
}

// Replicas depend on these when they replay a log of statements.
TEST(SqlScanner, keeps_its_differences_from_sqlite) {
  for (const char* blank : {"\v", ";\v;", "/*", " /*"}) EXPECT_EQ(skip_to_statement(blank), "");
  const std::string text("'a\0b'\0c", 7);
  SqlTokens tokens(text);
  EXPECT_EQ(tokens.next().size(), 5U);
  EXPECT_EQ(tokens.next().size(), 1U);
  EXPECT_EQ(tokens.kind(), SqlToken::Kind::illegal);
  EXPECT_EQ(tokens.next(), "c");
}

TEST(SqlScanner, a_name_in_quotes_is_no_keyword) {
  EXPECT_TRUE(is_one_of("End", {"begin", "end"}));
  EXPECT_FALSE(is_one_of("\"end\"", {"end"}));
  for (const char* token : {"END", "\"End\"", "'end'", "`end`", "[end]"})
    EXPECT_TRUE(is_named(token, "end")) << token;
  EXPECT_TRUE(is_named("\"A\"\"b\"", "a\"b"));
  EXPECT_FALSE(is_named("\"a\"\"b\"", "a\"\"b"));
  EXPECT_FALSE(is_named("'ends", "end"));
  EXPECT_EQ(bare_name("[A\"\"É]"), "a\"\"É");
}

TEST(SqlSplitter, a_semicolon_ends_a_statement_unless_it_is_quoted) {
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
      {std::string(kMark) + "x;" + kMark + "y;" + kMark, {"x", "y"}},
      {"SELECT $a(;'); x", {"SELECT $a(;')", "x"}},
      {"$a::(;); 1e+5.$b(;); 1e-5.$c(;)", {"$a::(;)", "1e+5.$b(;)", "1e-5.$c(;)"}},
  };
  for (const auto& [text, expected] : cases)
    for (const std::size_t step : {1U, 2U, 3U, 1000U})
      EXPECT_EQ(split(text, step), expected) << text;
}

TEST(SqlSplitter, a_trigger_ends_with_its_end) {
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
  EXPECT_EQ(split(kMark + trigger + "; z"), (Texts{trigger, "z"}));
  // If BEGIN is missing, the statements of the body must not run by themselves.
  EXPECT_EQ(split("CREATE TRIGGER t DELETE ON x DELETE FROM y; DELETE FROM z; END; z").size(), 2U);
  // BEGIN of a transaction is no trigger's.
  EXPECT_EQ(split("BEGIN; INSERT INTO x VALUES(1); END; SELECT 1").size(), 4U);
}

TEST(SqlSplitter, knows_lines_and_whether_a_statement_is_open) {
  SqlSplitter splitter;
  splitter.add("\n-- c\nSELECT\n 1;\n\n/* a\n b */ x\n");
  EXPECT_EQ(splitter.next()->line, 3U);
  EXPECT_FALSE(splitter.next());
  EXPECT_TRUE(splitter.is_inside());
  EXPECT_FALSE(splitter.is_nested());
  EXPECT_EQ(splitter.rest()->line, 7U);
  EXPECT_FALSE(splitter.is_inside());
  for (const char* open : {"SELECT (1,\n", "SELECT 'a\n", "/* a\n", "x [b\n"}) {
    SqlSplitter other;
    other.add(open);
    EXPECT_FALSE(other.next());
    EXPECT_TRUE(other.is_inside() && other.is_nested()) << open;
  }
}

TEST(SqlSplitter, a_missing_parenthesis_of_a_virtual_table_hides_no_later_line) {
  const std::string start = "CREATE VIRTUAL TABLE v USING m(a";
  for (const std::size_t step : {1U, 1000U}) {
    EXPECT_EQ(split(start + "; b); z", step), (Texts{start + "; b)", "z"}));
    EXPECT_EQ(split(start + "; -- c\r\nz;", step), (Texts{start, "z"}));
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep
