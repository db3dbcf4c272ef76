#include "sql/statistics/normalizer.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sql {
namespace THIS_FILE {

using namespace std::string_view_literals;

std::string normalized(const std::string& sql, std::string_view names = {}) {
  return std::string(Normalizer().normalize(sql.c_str(), names));
}

TEST(Normalizer, literals_and_parameters_become_question_marks) {
  EXPECT_EQ(normalized("SELECT 1, 1.5e-3, .5, 0xFF, 1_000, 'it''s', x'00', X'', TRUE, null, t1.c2"),
            "SELECT ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, t1.c2");
  EXPECT_EQ(normalized("SELECT ?, ?12, :a, @b, $c::d('), 'e'"), "SELECT ?, ?, ?, ?, ?, ?");
  EXPECT_EQ(normalized("SELECT a-1, -1 WHERE b = -2 AND c IS NOT NULL"),
            "SELECT a-?, ? WHERE b = ? AND c IS NOT NULL");
}

TEST(Normalizer, comments_and_white_space_become_one_space) {
  EXPECT_EQ(normalized("\xEF\xBB\xBF; /* it's */ SELECT\n\ta/**/b -- it's\n, '--' ; /* open"),
            "SELECT a b , ?");
}

TEST(Normalizer, a_word_in_double_quotes_is_kept_only_if_it_is_a_name) {
  EXPECT_EQ(normalized(R"(SELECT "u"."a", "B" AS "c" FROM "t" WHERE `d` = "x" OR [e] = "a""b")",
                       "t\0b\0"sv),
            R"(SELECT "u"."a", "B" AS "c" FROM "t" WHERE `d` = ? OR [e] = ?)");
  EXPECT_EQ(normalized(R"(INSERT INTO "t" ("a", "b") VALUES ("x", lower("y")))"),
            R"(INSERT INTO "t" ("a", "b") VALUES (?, lower(?)))");
  EXPECT_EQ(normalized(R"(INSERT INTO t SELECT ("x") IS DISTINCT FROM "y")"),
            "INSERT INTO t SELECT (?) IS DISTINCT FROM ?");
}

TEST(Normalizer, lists_of_any_length_have_one_form) {
  EXPECT_EQ(normalized("SELECT f(1, 2) WHERE a IN (1, -2, 'x', NULL) AND b in(?) AND c IN (d, 1)"),
            "SELECT f(?, ?) WHERE a IN (...) AND b in(...) AND c IN (d, ?)");
  EXPECT_EQ(normalized("INSERT INTO t VALUES (1, 2), (3, 4), /**/ (5, 6) RETURNING a"),
            "INSERT INTO t VALUES (...) RETURNING a");
  EXPECT_EQ(normalized("INSERT INTO t VALUES (1, f(2)), (3, f(4)),(5, f(6))"),
            "INSERT INTO t VALUES (?, f(?))");
  EXPECT_EQ(normalized("SELECT (a, b) IN ((1, 2), (3, 4))"), "SELECT (a, b) IN ((...))");
}

TEST(Normalizer, arguments_that_need_no_quotes_are_hidden) {
  EXPECT_EQ(normalized(R"(SAVEPOINT "s140_x1")"), "SAVEPOINT ?");
  EXPECT_EQ(normalized("RELEASE SAVEPOINT sa_savepoint_1"), "RELEASE SAVEPOINT ?");
  EXPECT_EQ(normalized("ROLLBACK TO `sp1`"), "ROLLBACK TO ?");
  EXPECT_EQ(normalized("EXPLAIN PRAGMA main.key = word"), "EXPLAIN PRAGMA main.key = ?");
  EXPECT_EQ(normalized("PRAGMA key(word)"), "PRAGMA key(...)");
  EXPECT_EQ(normalized("ATTACH file AS other"), "ATTACH ? AS ?");
  EXPECT_EQ(normalized("CREATE VIRTUAL TABLE t USING m(key=word)"),
            "CREATE VIRTUAL TABLE t USING m(...)");
}

TEST(Normalizer, a_long_text_is_cut_between_tokens) {
  std::string sql = "SELECT a";
  while (sql.size() < 2 * Normalizer::kBytesMax) sql += ", é";
  const std::string text = normalized(sql);
  EXPECT_LE(text.size(), Normalizer::kBytesMax);
  EXPECT_TRUE(text.ends_with("é...") || text.ends_with(",...")) << text;
}

std::string quoted_with(char quote, const std::string& text) {
  std::string out(1, quote);
  for (const char c : text) out.append(c == '\0' ? 0 : c == quote ? 2 : 1, c);
  return out + quote;
}

std::string any_value() {
  const auto text =
      *rc::gen::container<std::string>(rc::gen::elementOf(std::string("'\"`[]()-/*, a1\n")));
  const std::string number = std::to_string(*rc::gen::arbitrary<int>());
  return *rc::gen::element(quoted_with('\'', text), quoted_with('"', text), number,
                           number + ".5e+7", std::string("x'ab'"), std::string("NULL"),
                           std::string(":name"));
}

RC_GTEST_PROP(Normalizer, the_result_depends_on_no_value_and_no_length_of_a_list, ()) {
  const auto list = [] {
    std::string text = "(" + any_value();
    for (int more = *rc::gen::inRange(0, 4); more > 0; --more) text += ", " + any_value();
    return text + ")";
  };
  std::string sql = "INSERT INTO t VALUES " + list();
  for (int more = *rc::gen::inRange(0, 4); more > 0; --more) sql += "," + list();
  sql += " ON CONFLICT DO UPDATE SET a = " + any_value();
  sql += " WHERE b IN " + list();
  RC_ASSERT(normalized(sql) ==
            "INSERT INTO t VALUES (...) ON CONFLICT DO UPDATE SET a = ? WHERE b IN (...)");
}

RC_GTEST_PROP(Normalizer, any_text_gives_a_bounded_result_without_strings_or_numbers, ()) {
  const std::vector<std::string> pieces = {"(",
                                           ")",
                                           ",",
                                           " ",
                                           "'",
                                           "7",
                                           "-",
                                           "--",
                                           "/*",
                                           "*/",
                                           "\n",
                                           ".",
                                           "x'",
                                           " a ",
                                           " IN ",
                                           "VALUES ",
                                           "INSERT ",
                                           "PRAGMA ",
                                           "$",
                                           "(a),",
                                           ";",
                                           "=",
                                           " " + std::string(1500, 'w') + " "};
  std::string sql;
  for (const auto& piece :
       *rc::gen::container<std::vector<std::string>>(rc::gen::elementOf(pieces)))
    sql += piece;
  const std::string text = normalized(sql);
  RC_ASSERT(text.size() <= Normalizer::kBytesMax);
  RC_ASSERT(text.find_first_of("'7") == std::string::npos);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
