#include "sql/util/nesting.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/sql/support/deep_sql.h"

namespace lockstep::sql {
namespace THIS_FILE {

bool is_admitted(const std::string& sql) {
  return !find_too_deep(sql, kAdmittedNesting);
}

TEST(Nesting, the_reason_has_the_depth_and_the_limit) {
  EXPECT_TRUE(is_admitted("SELECT " + collate_chain(9'999)));
  const auto deep = find_too_deep("SELECT 1; SELECT " + collate_chain(10'000), kAdmittedNesting)
                        .value_or(TooDeep{});
  EXPECT_EQ(deep.offset, 9U);
  EXPECT_TRUE(deep.reason.ends_with("a depth of 10001, and the limit is 10000")) << deep.reason;
}

// A replica must refuse the same statements as one of an earlier release.
TEST(Nesting, the_sign_of_an_exponent_counts_as_an_operator) {
  const std::string chain = collate_chain(9'998);
  EXPECT_TRUE(is_admitted("SELECT 1e5 + " + chain));
  EXPECT_FALSE(is_admitted("SELECT 1e+5 + " + chain));
}

TEST(Nesting, length_is_not_depth) {
  constexpr int kMany = 30'000;
  for (const std::string& sql : {
           "INSERT INTO t VALUES(0,0)" + repeated(",(-1,(SELECT a FROM u WHERE b='x'))", kMany),
           "SELECT 1 WHERE a IN (0" + repeated(",-1 COLLATE nocase", kMany) + ")",
           "SELECT CASE" +
               repeated(" WHEN a=1 COLLATE nocase THEN CASE a WHEN 1 THEN 2 END", kMany),
           repeated("SELECT 'a' COLLATE nocase;", kMany),
           "SELECT 1 WHERE 0" + repeated(" OR t.a >= 'x' COLLATE nocase AND b IS NOT NULL", 990),
           "SELECT '" + repeated(" COLLATE nocase (", kMany) + "'",
           "SELECT 1 /*" + repeated(" COLLATE nocase (", kMany),
           cte_chain(2'000),
       })
    EXPECT_TRUE(is_admitted(sql)) << sql.substr(0, 80);
}

TEST(Nesting, every_way_around_the_limit_of_sqlite_is_counted) {
  const std::string sum = repeated("+1", 900);
  for (const std::string& sql : {
           "SELECT " + repeated("(", 20) + "1" + repeated(sum + ") COLLATE binary", 20),
           "SELECT " + repeated("(", 20) + "1" + repeated(sum + ",1)=(1,1)", 20),
           "SELECT " + repeated("1 BETWEEN ", 20) + "1" + repeated(sum + " AND 1", 20),
           repeated("SELECT x" + sum + " x FROM (", 20) + "SELECT 1 x" + repeated(")", 20),
           "SELECT 1" + repeated(" COLLATE binary IS DISTINCT FROM 1", 9'000),
           "SELECT 1" + repeated(" COLLATE binary+CASE WHEN end THEN t.end ELSE 1 END", 9'000),
           "CREATE TABLE t(a" + repeated(",b AS (a" + sum + ")", 20) + ")",
           cte_chain(20, "x" + sum),
           cte_chain(5'001),
           repeated("(", 20'000),
       })
    EXPECT_FALSE(is_admitted(sql)) << sql.substr(0, 80);
}

TEST(Nesting, unusual_tokens_hide_nothing) {
  const std::string chain = collate_chain(11'000);
  for (const std::string& sql : {
           "SELECT $a('), " + chain,
           "SELECT :a::b(/*), " + chain,
           "SELECT [a'], 'it''s', \"--\", " + chain,
           "SELECT 1" + repeated(" \xEF\xBB\xBF"
                                 "CoLLaTe/**/nocase",
                                 11'000),
           "SELECT 1" + repeated("+?1COLLATE\"nocase\"", 11'000),
       })
    EXPECT_FALSE(is_admitted(sql)) << sql.substr(0, 80);
}

// Otherwise a node would propose a statement only to refuse it when it applies the entry.
static_assert(kAdmittedNesting.depth_max * kExecutedNesting.operator_weight <=
              kExecutedNesting.depth_max);

}  // namespace THIS_FILE
}  // namespace lockstep::sql
