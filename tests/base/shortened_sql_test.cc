#include "base/text/shortened_sql.h"

#include <gtest/gtest.h>

#include <string>

#include "base/utf8.h"

namespace lockstep {
namespace THIS_FILE {

TEST(ShortenedSql, a_wide_query_keeps_its_condition_at_any_length) {
  const std::string end = " FROM orders WHERE owner = ? ORDER BY a, b";
  std::string sql = "SELECT id";
  for (int column = 0; column < 100; ++column) sql += ", orders.é" + std::to_string(column);
  sql += end;
  for (std::size_t bytes = 20; bytes < sql.size(); ++bytes) {
    const std::string text = shortened_sql(sql, bytes);
    ASSERT_LE(text.size(), bytes);
    ASSERT_TRUE(is_valid_utf8(text) && text.contains("...")) << text;
    ASSERT_TRUE(bytes < 120 || (text.starts_with("SELECT id") && text.ends_with(end))) << text;
  }
  EXPECT_EQ(shortened_sql(sql, sql.size()), sql);
}

}  // namespace THIS_FILE
}  // namespace lockstep
