// Full text functions, bounded: as SQLite's own on rows that are soon done, and quick or an error
// on rows where SQLite's take hours.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string>

#include "base/rng.h"
#include "sql/exec/connection.h"
#include "sql/sandbox/bounded.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string times(int count, const std::string& word) {
  std::string text;
  for (int i = 0; i < count; ++i) text += word;
  return text;
}

std::string value_of(sqlite3* db, const std::string& sql) {
  sqlite3_stmt* statement = nullptr;
  if (sqlite3_prepare_v2(db, sql.c_str(), -1, &statement, nullptr) != SQLITE_OK)
    return sqlite3_errmsg(db);
  std::string value =
      sqlite3_step(statement) == SQLITE_ROW
          ? std::string(static_cast<const char*>(sqlite3_column_blob(statement, 0)),
                        static_cast<std::size_t>(sqlite3_column_bytes(statement, 0)))
          : std::string(sqlite3_errmsg(db));
  sqlite3_finalize(statement);
  return value;
}

// Long enough for ours to be called; SQLite's own is what a connection has that is not bounded.
TEST(BoundedModules, highlight_is_that_of_sqlite) {
  initialise_sqlite();
  Rng rng(5);
  int different_from_text = 0;
  for (const char* tokenizer : {"unicode61", "trigram", "porter ascii"}) {
    sqlite3* own = nullptr;
    sqlite3* bounded = nullptr;
    StepBudget budget;
    ASSERT_EQ(sqlite3_open(":memory:", &own), SQLITE_OK);
    ASSERT_EQ(sqlite3_open(":memory:", &bounded), SQLITE_OK);
    ASSERT_EQ(bound_connection(bounded, budget), SQLITE_OK);
    const std::vector<std::string> words{"one ", "two. ", "three", " ", "two one ", "\xc3\xa9 "};
    for (int round = 0; round < 20; ++round) {
      std::string text;
      while (text.size() < 6000) text += words[rng.below(words.size())];
      for (const char* search :
           {"one", "two + one", "one OR two", "thr* NOT zero", "one + two OR one"}) {
        std::string shown[2];
        for (const bool is_own : {true, false}) {
          sqlite3* const db = is_own ? own : bounded;
          const std::string fill = std::string(
                                       "DROP TABLE IF EXISTS f;"
                                       "CREATE VIRTUAL TABLE f USING fts5(a,b,tokenize='") +
                                   tokenizer + "');INSERT INTO f VALUES('one two','" + text + "')";
          ASSERT_EQ(sqlite3_exec(db, fill.c_str(), nullptr, nullptr, nullptr), SQLITE_OK);
          shown[is_own ? 0 : 1] = value_of(
              db, std::string("SELECT highlight(f,1,'<b>','</b>') FROM f('") + search + "')");
        }
        EXPECT_EQ(shown[1], shown[0]) << tokenizer << round << search;
        different_from_text += shown[0] != text && shown[0].size() > 6000 ? 1 : 0;
      }
    }
    sqlite3_close(own);
    sqlite3_close(bounded);
  }
  EXPECT_GT(different_from_text, 100);
}

TEST(BoundedModules, fts5_functions_end_soon) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE f USING fts5(a)",
           {"INSERT INTO f VALUES(?)", {{"", times(300'000, "a ")}}},
           "INSERT INTO f VALUES('b one b two')"});
  EXPECT_EQ(rig.query({"SELECT length(highlight(f,0,'<','>')) AS x FROM f('a')"}), "x [] 1200000");
  EXPECT_EQ(rig.query({"SELECT snippet(f,0,'<','>','...',5) AS x FROM f('a')"}),
            "?!snippet() of a text in which too much was found");
  EXPECT_EQ(rig.query({"SELECT snippet(f,0,'<','>','...',3) AS x FROM f('two')"}),
            "x [] '...one b <two>'");
  EXPECT_EQ(rig.query({"SELECT highlight(f,0,hex(zeroblob(50000)),'>') AS x FROM f('a')"}),
            "?!string or blob too big");
  EXPECT_EQ(rig.query({{"SELECT count(*) FROM f(?)", {{"", times(3'000, "a ")}}}}),
            "?!text to search for is too long");
  EXPECT_EQ(rig.query({{"SELECT count(*) AS x FROM f(?)", {{"", times(1'000, "b ") + "b"}}}}),
            "x [] 1");
  EXPECT_EQ(rig.run({"INSERT INTO f VALUES(hex(zeroblob(9000000)))"}),
            "!row is too long for full text");
  EXPECT_EQ(rig.run({"CREATE VIRTUAL TABLE g USING fts5(a, tokenize=\"unicode61 tokenchars '" +
                     times(20'000, ".") + "'\")"}),
            "!argument of virtual table is too long");
}

TEST(BoundedModules, no_option_multiplies_the_work_for_a_word) {
  Rig rig;
  for (const std::string& made : {"fts5(a, tokenize='" + times(5, "Porter ") + "ascii')",
                                  "fts4(a, prefix='" + times(31, "9,") + "9')"})
    EXPECT_EQ(rig.run({"CREATE VIRTUAL TABLE f USING " + made}),
              "!argument of virtual table is too long");
  EXPECT_EQ(
      rig.run({"CREATE VIRTUAL TABLE f USING fts5(porter, tokenize='porter ascii', prefix='2,3')"})
          .find('!'),
      std::string::npos);
}

// Each row took 48 seconds, which nothing counted.
TEST(BoundedModules, fts5_functions_count_phrases_times_places) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE f USING fts5(a)",
           "CREATE TABLE t(x)",
           {"INSERT INTO f VALUES(?)", {{"", times(4'000, "a ")}}}});
  const std::string found = " FROM f('" + times(2'000, "a ") + "')";
  for (const std::string call :
       {"bm25(f)", "rank", "highlight(f,0,'','')", "snippet(f,0,'','','',3)"})
    EXPECT_EQ(rig.run({"INSERT INTO t SELECT " + call + found}),
              "!too many words were found too often in one row");
  EXPECT_EQ(rig.query({"SELECT rank<0 AS x FROM f('a a') ORDER BY rank"}), "x [] 1");
}

// These wrote past their memory once, or took hours.
TEST(BoundedModules, fts4_functions_end_soon) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE f USING fts4(a)",
           {"INSERT INTO f VALUES(?)", {{"", times(300'000, "a ")}}},
           "INSERT INTO f VALUES('b one b two')"});
  const std::string found = " FROM f WHERE f MATCH ";
  EXPECT_EQ(rig.query({"SELECT snippet(f,'<','>','...') AS x" + found + "'two'"}),
            "x [] 'b one b <two>'");
  EXPECT_EQ(rig.query({"SELECT offsets(f) AS x" + found + "'two'"}), "x [] '0 0 8 3'");
  EXPECT_EQ(rig.query({"SELECT hex(matchinfo(f,'pcn')) AS x" + found + "'two'"}),
            "x [] '010000000100000002000000'");
  EXPECT_EQ(rig.query({"SELECT length(offsets(f)) AS x" + found + "'a'"}).substr(0, 5), "x [] ");
  EXPECT_EQ(rig.query({"SELECT snippet(f,hex(zeroblob(9000000)),hex(zeroblob(9000000)),"
                       "hex(zeroblob(9000000)))" +
                       found + "'two'"}),
            "?!string or blob too big");
  EXPECT_EQ(rig.query({"SELECT matchinfo(f,'" + times(33, "x") + "')" + found + "'two'"}),
            "?!matchinfo() of too many letters");
  const std::string phrase = "'\"" + times(2'000, "a ") + "\"'";
  EXPECT_EQ(rig.query({"SELECT offsets(f)" + found + phrase}), "?!out of memory");
  EXPECT_EQ(rig.query({"SELECT snippet(f) AS x FROM f LIMIT 1"}), "x [] ''");
  // In a write it is the statement's error, as is what its words' places take before.
  rig.run({"CREATE TABLE t(x)"});
  EXPECT_EQ(rig.run({"INSERT INTO t SELECT offsets(f)" + found + phrase}), "!out of memory");
  EXPECT_EQ(rig.run({"INSERT INTO t SELECT offsets(f)" + found + "'two'"}), "(1,1)");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
