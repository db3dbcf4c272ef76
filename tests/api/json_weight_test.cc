#include "api/json/json_weight.h"

#include <gtest/gtest.h>

namespace lockstep::api {
namespace THIS_FILE {

TEST(JsonWeight, counts_statements_and_values_in_whatever_pieces_they_come) {
  constexpr std::string_view kBody =
      R"( ["a,b:[", ["\\", 1, "\",]", [1,2,3], {"n": 1}], "c"] [1,2])";
  constexpr std::uint64_t kRight = 2 * JsonWeight::kStatementBytes + 5 * JsonWeight::kValueBytes;
  EXPECT_EQ(JsonWeight().of(kBody), kRight);
  JsonWeight weight;
  for (std::size_t size = 0; size < kBody.size(); ++size) weight.of(kBody.substr(0, size));
  EXPECT_EQ(weight.of(kBody), kRight);
}

TEST(JsonWeight, a_string_ends_at_a_quote_behind_an_even_number_of_backslashes) {
  for (std::size_t slashes = 0; slashes < 6; ++slashes) {
    const std::string body = "[\"\\n" + std::string(slashes, '\\') + "\",";
    for (std::size_t cut = 0; cut < body.size(); ++cut) {
      JsonWeight weight;
      weight.of(body.substr(0, cut));
      EXPECT_EQ(weight.of(body), slashes % 2 == 0 ? JsonWeight::kStatementBytes : 0) << body;
    }
  }
}

TEST(JsonWeight, plain_sql_weighs_nothing) {
  EXPECT_EQ(JsonWeight().of("INSERT INTO [a,b] VALUES(:c, 1)"), 0u);
}

TEST(JsonWeight, a_byte_order_mark_does_not_hide_the_statements) {
  EXPECT_EQ(JsonWeight().of("\xef\xbb\xbf[\"a\",\"b\"]"), JsonWeight::kStatementBytes);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
