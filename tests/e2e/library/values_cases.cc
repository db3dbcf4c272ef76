// The library lends the bytes of a row to SQLite. These cases of lockstep-library-guest show that
// no copy of a value depends on them. Each runs on a file too, which proves the expectation.
#include <gtest/gtest.h>
#include <malloc.h>
#include <sqlite3.h>

#include <string>
#include <tuple>
#include <utility>

namespace {

std::string bytes_of(sqlite3_value* value) {
  const auto* const bytes = static_cast<const char*>(sqlite3_value_blob(value));
  return {bytes, static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

// The parameters are the path, the type, and the size of the value. The query has three rows, which
// consist of the letters a, b and c.
struct LentValue : testing::TestWithParam<std::tuple<std::string, std::string, int>> {
  void SetUp() override {
    mallopt(M_PERTURB, '#');  // Freed memory then loses its content.
    const auto& [path, type, size] = GetParam();
    ASSERT_EQ(sqlite3_open(path.c_str(), &db), SQLITE_OK);
    ASSERT_EQ(sqlite3_open(":memory:", &local), SQLITE_OK);
    const std::string sql = "SELECT CAST(printf('%.*c', " + std::to_string(size) +
                            ", column1) AS " + type + ") FROM (VALUES ('a'), ('b'), ('c'))";
    query = prepare(db, sql.c_str());
    ASSERT_EQ(sqlite3_step(query), SQLITE_ROW);
  }
  void TearDown() override {
    close();
    EXPECT_EQ(sqlite3_close(local), SQLITE_OK);
    mallopt(M_PERTURB, 0);
  }
  void close() {
    sqlite3_finalize(std::exchange(query, nullptr));
    EXPECT_EQ(sqlite3_close(std::exchange(db, nullptr)), SQLITE_OK);
  }
  static sqlite3_stmt* prepare(sqlite3* connection, const char* sql) {
    sqlite3_stmt* statement = nullptr;
    EXPECT_EQ(sqlite3_prepare_v2(connection, sql, -1, &statement, nullptr), SQLITE_OK);
    return statement;
  }
  static std::size_t size() { return static_cast<std::size_t>(std::get<2>(GetParam())); }
  static bool is_all(sqlite3_value* value, char letter) {
    return bytes_of(value) == std::string(size(), letter);
  }
  [[nodiscard]] sqlite3_value* cell() const { return sqlite3_column_value(query, 0); }

  sqlite3* db = nullptr;
  sqlite3* local = nullptr;
  sqlite3_stmt* query = nullptr;
};
INSTANTIATE_TEST_SUITE_P(Values, LentValue,
                         testing::Combine(testing::Values("main.db", "local.db"),
                                          testing::Values("TEXT", "BLOB"),
                                          testing::Values(5, 100, 1'500'000)));

TEST_P(LentValue, a_duplicate_outlives_the_step_the_reset_and_the_connection) {
  sqlite3_value* const first = sqlite3_value_dup(cell());
  ASSERT_EQ(sqlite3_step(query), SQLITE_ROW);
  sqlite3_value* const second = sqlite3_value_dup(cell());
  ASSERT_EQ(sqlite3_step(query), SQLITE_ROW);
  sqlite3_value* const last = sqlite3_value_dup(cell());
  ASSERT_EQ(sqlite3_reset(query), SQLITE_OK);
  EXPECT_EQ(sqlite3_column_blob(query, 0), nullptr);
  close();
  EXPECT_TRUE(is_all(first, 'a') && is_all(second, 'b') && is_all(last, 'c'));
  for (sqlite3_value* const each : {first, second, last}) sqlite3_value_free(each);
}

TEST_P(LentValue, an_argument_outlives_the_statement_that_it_came_from) {
  for (sqlite3* const connection : {db, local}) {
    sqlite3_stmt* const echo = prepare(connection, "SELECT ?");
    ASSERT_EQ(sqlite3_bind_value(echo, 1, cell()), SQLITE_OK);
    sqlite3_reset(query);
    ASSERT_EQ(sqlite3_step(echo), SQLITE_ROW);
    EXPECT_TRUE(is_all(sqlite3_column_value(echo, 0), 'a'));
    sqlite3_finalize(echo);
    ASSERT_EQ(sqlite3_step(query), SQLITE_ROW);
  }
}

TEST_P(LentValue, the_result_of_a_function_outlives_the_connection) {
  const auto current = [](sqlite3_context* context, int, sqlite3_value**) {
    sqlite3_result_value(context, static_cast<LentValue*>(sqlite3_user_data(context))->cell());
  };
  sqlite3_create_function(local, "current_cell", 0, SQLITE_UTF8, static_cast<LentValue*>(this),
                          current, nullptr, nullptr);
  sqlite3_stmt* const call = prepare(local, "SELECT current_cell()");
  ASSERT_EQ(sqlite3_step(call), SQLITE_ROW);
  close();
  EXPECT_TRUE(is_all(sqlite3_column_value(call, 0), 'a'));
  sqlite3_finalize(call);
}

TEST_P(LentValue, conversions_to_text_end_with_a_zero_in_every_row) {
  const auto text = [this] { return reinterpret_cast<const char*>(sqlite3_column_text(query, 0)); };
  for (const char letter : {'a', 'b', 'c'}) {
    EXPECT_TRUE(text() == std::string(size(), letter));
    EXPECT_TRUE(static_cast<const char16_t*>(sqlite3_column_text16(query, 0)) ==
                std::u16string(size(), static_cast<char16_t>(letter)));
    EXPECT_TRUE(text() == std::string(size(), letter));
    EXPECT_EQ(sqlite3_step(query), letter == 'c' ? SQLITE_DONE : SQLITE_ROW);
  }
  EXPECT_EQ(text(), nullptr);
}

TEST_P(LentValue, a_pointer_outlives_other_statements_and_a_deferred_close) {
  const auto* const bytes = static_cast<const char*>(sqlite3_column_blob(query, 0));
  ASSERT_EQ(sqlite3_exec(db, sqlite3_sql(query), nullptr, nullptr, nullptr), SQLITE_OK);
  EXPECT_STRNE(sqlite3_column_name(query, 0), "");
  EXPECT_EQ(sqlite3_column_decltype(query, 0), nullptr);
  ASSERT_EQ(sqlite3_close_v2(std::exchange(db, nullptr)), SQLITE_OK);
  EXPECT_TRUE(std::string(bytes, size()) == std::string(size(), 'a'));
}

}  // namespace
