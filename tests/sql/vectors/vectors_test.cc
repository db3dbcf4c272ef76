// Vector functions and searches in SQL. tests/e2e/transactions/vectors_test compares them with
// libSQL.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string>
#include <string_view>

#include "sql/extensions.h"
#include "tests/sql/stream/stream_rig.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

const std::vector<Text> kDocs = {
    "CREATE TABLE docs(name TEXT PRIMARY KEY, tag, v F32_BLOB(2))",
    "INSERT INTO docs VALUES('a',1,vector('[-1,0]')), ('b',2,vector('[0,0]')), ('c',1,'[1,1]'),"
    "('d',1,NULL), ('e',2,vector('[9,0]')), ('f',1,vector('[1,0]'))",
    "CREATE INDEX cos ON docs(libsql_vector_idx(v))"};

std::string many_rows(int count, const std::string& value) {
  return "WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT " + std::to_string(count) +
         ") INSERT INTO big SELECT " + value + " FROM n";
}

class Vectors : public testing::Test {
 protected:
  Vectors() { write(kDocs); }

  void write(const std::vector<Text>& texts) {
    const std::string shown = rig_.run(texts);
    EXPECT_FALSE(shown.contains('!')) << shown;
  }
  // The rows, or "!" and the error.
  std::string rows(const std::string& sql, const Options& options = {}) {
    const std::string shown = rig_.query({sql}, options);
    if (shown.starts_with("?!")) return shown.substr(1);
    return shown.contains("] ") ? shown.substr(shown.find("] ") + 2) : "";
  }
  std::string of(const std::string& expression) { return rows("SELECT " + expression + " AS v"); }
  std::string top(const std::string& arguments) {
    return rows("SELECT * FROM vector_top_k(" + arguments + ")");
  }
  static void expect_error(const std::string& shown, std::string_view text) {
    EXPECT_TRUE(shown.starts_with('!') && shown.contains(text)) << shown << " lacks " << text;
  }
  void limit(RequestLimits limits) {
    ASSERT_TRUE(rig_.database->durable_point());
    rig_.options.limits = limits;
    rig_.reopen();
  }

  Rig rig_;
};

TEST_F(Vectors, blobs_have_their_documented_bytes) {
  EXPECT_EQ(of("hex(vector32('[1,-2,0.1]'))"), "'0000803F000000C0CDCCCC3D'");
  EXPECT_EQ(of("hex(vector64('[0.1]'))"), "'9A9999999999B93F02'");
  EXPECT_EQ(of("hex(vector1bit('[1,-2,0.1]'))"), "'050D03'");
  EXPECT_EQ(of("hex(vector8('[1,-2,0.1]'))"), "'FF00B200C1C0403C000000C0000104'");
  EXPECT_EQ(of("hex(vector16('[1,-2,0.1]'))"), "'003C00C0662E05'");
  EXPECT_EQ(of("hex(vectorb16('[1,-2,0.1]'))"), "'803F00C0CC3D06'");
  EXPECT_EQ(of("hex(vector(x'0000803F01'))"), "'0000803F'");
  EXPECT_EQ(of("vector_extract(' [+1, .5,2. ,-1e-999,0.1015625]\n')"), "'[1,0.5,2,0,0.101563]'");
}

TEST_F(Vectors, malformed_input_is_an_error) {
  for (const std::string text : {"", "[", "1,2", "[1]x"})
    expect_error(of("vector('" + text + "')"), "must be in brackets");
  for (const std::string element : {"", "x", "1 2", "nan", "inf", "1e999", "+-1", "0x10", "[1]"})
    expect_error(of("vector('[1," + element + "]')"), "element 2 is not a finite number");
  for (const std::string hex : {"00", "07", "0000", "000002", "03", "00FF03", "000003", "000004"})
    expect_error(of("vector_extract(x'" + hex + "')"), "is not a vector");
  expect_error(of("vector(x'0000807F')"), "element 1 is not a finite number");
  expect_error(of("vector('[1e39]')"), "too large for F32_BLOB");
  expect_error(of("vector16('[65520]')"), "too large for F16_BLOB");
  expect_error(of("vector8('[3e38,-3e38]')"), "too wide");
  expect_error(of("vector(1)"), "a number is not a vector");
  expect_error(of("vector_distance_cos('[1]',NULL)"), "NULL is not a vector");
  expect_error(of("vector_distance_cos('[1]','[1,2]')"), "dimensions are different: 1 != 2");
  expect_error(of("vector_distance_l2('[1]',vector64('[1]'))"), "F32_BLOB != F64_BLOB");
  expect_error(of("vector_distance_l2(x'050D03',x'050D03')"), "no l2 distance");
  EXPECT_EQ(of("length(vector('['||repeat('1,',65535)||'1]'))"), "262144");
  expect_error(of("vector('['||repeat('1,',65536)||'1]')"), "limit of 65536");
  expect_error(of("vector(zeroblob(4*65537))"), "the limit is 65536");
}

TEST_F(Vectors, an_undefined_cosine_is_null) {
  for (const std::string text : {"[0]", "[1e-30]", "[1e30]"})
    EXPECT_EQ(of("vector_distance_cos('[1]','" + text + "')"), "null");
}

TEST_F(Vectors, a_search_orders_by_distance_and_rowid) {
  EXPECT_EQ(top("'cos','[1,0]',9223372036854775807"), "5 / 6 / 3 / 1 / 2");
  EXPECT_EQ(top("'main.\"COS\"',vector('[1,0]'),1.0"), "5");
  EXPECT_EQ(top("'cos','[1,0]',0"), "");
  write(
      {"CREATE INDEX [l2 (x] ON docs((LIBSQL_VECTOR_IDX(`v`, 'alpha=1.2', 'metric=l2'))) "
       "WHERE docs.tag = 2 OR name = 'f' /* open",
       "ALTER TABLE docs RENAME v TO \"a \"\"b\"", "ALTER TABLE docs ADD rowid",
       "ALTER TABLE docs RENAME TO \"my docs\""});
  EXPECT_EQ(top("'l2 (x','[1,0]',9"), "6 / 2 / 5");
}

TEST_F(Vectors, a_table_without_rowid_gives_its_key) {
  write({"CREATE TABLE w(v float16 ( 1 ), k COLLATE NOCASE PRIMARY KEY DESC) WITHOUT ROWID",
         "INSERT INTO w SELECT vector16('[1]'), column1 FROM (VALUES('B'),('a'),(7),('c'))",
         "CREATE INDEX i ON w(libsql_vector_idx(v))"});
  EXPECT_EQ(top("'i',vector16('[2]'),3"), "7 / 'a' / 'B'");
  EXPECT_EQ(rows("SELECT rowid FROM vector_top_k('i',vector16('[2]'),1)"), "7");
  write({"INSERT INTO w VALUES('[1]',x'ff')"});
  expect_error(top("'i',vector16('[2]'),3"), "\"k\" = x'ff': types are different");
}

TEST_F(Vectors, a_join_keeps_the_order_of_the_search) {
  for (const char* change : {"SELECT 1", "CREATE INDEX tags ON docs(tag)", "ANALYZE"}) {
    write({change});
    for (const std::string column : {"id", "rowid"})
      EXPECT_EQ(
          rows("SELECT name FROM vector_top_k('cos','[1,0]',4) s JOIN docs ON docs.rowid = s." +
               column + " AND tag = 1 AND typeof(name) = 'text' AND length(name) = 1"),
          "'f' / 'c' / 'a'")
          << change;
  }
}

TEST_F(Vectors, a_search_works_in_joins_views_and_triggers) {
  EXPECT_EQ(rows("SELECT id FROM docs LEFT JOIN vector_top_k('cos','[1,0]',2) ON id = docs.rowid "
                 "WHERE name > 'c' ORDER BY name"),
            "null / 5 / 6");
  EXPECT_EQ(
      rows(
          "SELECT id FROM vector_top_k('cos',v,1), docs WHERE name IN ('a','c','f') ORDER BY name"),
      "1 / 3 / 5");
  write({"CREATE VIEW best AS SELECT id FROM vector_top_k('cos','[0,1]',1)", "CREATE TABLE log(id)",
         "CREATE TRIGGER t AFTER INSERT ON docs BEGIN INSERT INTO log SELECT id FROM best; END",
         "PRAGMA trusted_schema=0", "INSERT INTO docs VALUES('g',1,'[1,0]'),('h',1,'[0,1]')"});
  EXPECT_EQ(rows("SELECT id FROM log"), "3 / 8");
}

TEST_F(Vectors, wrong_arguments_and_definitions_are_errors) {
  expect_error(top("'cos','[1,0]'"), "it takes the name of an index");
  expect_error(top("'docs','[1,0]',1"), "no such index: docs");
  expect_error(top("'sqlite_autoindex_docs_1','[1,0]',1"), "its only key");
  expect_error(top("'cos','[1,0,0]',1"), "dimensions are different: 3 != 2");
  expect_error(top("'cos',NULL,1"), "NULL is not a vector");
  for (const std::string k : {"-1", "1.5", "NULL", "'x'", "1e999"})
    expect_error(top("'cos','[1,0]'," + k), "whole number");
  write({"CREATE TABLE two(a, b, v F32_BLOB(2), PRIMARY KEY(a,b)) WITHOUT ROWID",
         "CREATE TABLE bits(v F1BIT_BLOB(2))"});
  for (const auto& [key, error] :
       {std::pair<std::string, std::string>{"docs(v)", "its only key"},
        {"docs(libsql_vector_idx(v), tag)", "its only key"},
        {"docs(libsql_vector_idx())", "its only key"},
        {"docs(libsql_vector_idx(vector(v))) WHERE v NOT NULL", "its only key"},
        {"docs(libsql_vector_idx(name))", "must have a type such as"},
        {"docs(libsql_vector_idx(v, 'metric=dot'))", "unknown option 'metric=dot'"},
        {"bits(libsql_vector_idx(v, 'metric=l2'))", "no l2 distance"},
        {"two(libsql_vector_idx(v))", "primary key of one column"}}) {
    write({"DROP INDEX IF EXISTS i", "CREATE INDEX i ON " + key});
    expect_error(top("'i','[1,0]',1"), error);
  }
}

TEST_F(Vectors, a_wrong_row_is_named_and_can_be_deleted) {
  for (const std::string value : {"vector('[1]')", "'soon'", "5", "x''"}) {
    write({"INSERT INTO docs VALUES('g',1," + value + ")"});
    expect_error(top("'cos','[1,0]',1"), "the row of \"docs\" with rowid = 7:");
    write({"DELETE FROM docs WHERE name = 'g'"});
    EXPECT_EQ(top("'cos','[1,0]',1"), "5");
  }
}

TEST_F(Vectors, an_interrupted_search_stores_no_partial_result) {
  write({"CREATE TABLE big(v F32_BLOB(1))", many_rows(500, "vector('['||i||']')"),
         "CREATE INDEX i ON big(libsql_vector_idx(v,'metric=l2'))", "CREATE TABLE found(id)"});
  int interrupted = 0;
  for (int steps = 100; steps < 4000; steps += 100)
    interrupted += rig_.run({"INSERT INTO found SELECT id FROM vector_top_k('i','[999]',1)"},
                            {.timeout = std::chrono::nanoseconds(steps)})
                       .contains("timeout");
  EXPECT_GT(interrupted, 10);
  EXPECT_EQ(rows("SELECT DISTINCT id FROM found"), "500");
}

TEST_F(Vectors, rows_are_charged_and_constants_only_once) {
  write({"CREATE TABLE big(v F32_BLOB(1000))", many_rows(200, "zeroblob(4000)"),
         "CREATE INDEX i ON big(libsql_vector_idx(v))"});
  const std::string query = of("'['||repeat('0.123456789012345678,',999)||'1]'");
  const std::string joined =
      "SELECT count(id) FROM big LEFT JOIN vector_top_k('i',zeroblob(4000),3) ON id = big.rowid";
  const std::string scalar = "SELECT count(vector_distance_l2(v," + query + ")) FROM big";
  limit({.steps_max = 10'000});  // A read has 14 times as many, and a scan takes 50,000.
  EXPECT_EQ(rows(joined), "3");
  EXPECT_EQ(rows(scalar), "200");
  limit({.steps_max = 2'000});
  expect_error(top("'i',zeroblob(4000),1"), "timeout");
  expect_error(rows(scalar), "timeout");
}

TEST_F(Vectors, the_kept_rows_count_as_memory) {
  write({"CREATE TABLE big(v F32_BLOB(1))", many_rows(60'000, "x'0000803F'"),
         "CREATE INDEX i ON big(libsql_vector_idx(v))"});
  limit({.memory_bytes_max = 150'000});
  EXPECT_EQ(top("'i','[1]',2"), "1 / 2");
  expect_error(rows("SELECT count(*) FROM vector_top_k('i','[1]',60000)"), "out of memory");
}

TEST(VectorTransactions, a_search_whose_result_has_changed_does_not_commit) {
  for (const bool is_nearer : {false, true}) {
    StreamRig rig(kDocs);
    rig.is_concurrent = true;
    TransactionRecord record{.begins = true};
    rig.extend(record, {"SELECT id FROM vector_top_k('cos','[0,1]',1)",
                        "DELETE FROM docs WHERE name = 'd'"});
    rig.write({is_nearer ? "INSERT INTO docs VALUES('g',1,'[0,1]')"
                         : "INSERT INTO docs VALUES('g',1,'[0,-1]')"});
    rig.commit(record);
    EXPECT_EQ(rig.rows("SELECT count(*) FROM docs WHERE name = 'd'"), is_nearer ? "1" : "0");
  }
}

TEST(VectorNames, those_of_an_extension_take_precedence) {
  const auto init = [](sqlite3* db, char**, const sqlite3_api_routines*) {
    const auto seven = [](sqlite3_context* context, int, sqlite3_value**) {
      sqlite3_result_int(context, 7);
    };
    return sqlite3_create_function(db, "vector", 1, SQLITE_UTF8, nullptr, seven, nullptr, nullptr);
  };
  ASSERT_TRUE(register_extensions({{.name = "namesake", .init = init}}, ""));
  EXPECT_TRUE(Rig().query({"SELECT vector('[1]')"}).ends_with("] 7"));
  EXPECT_TRUE(register_extensions({}, ""));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
