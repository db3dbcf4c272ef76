// Encodings, JSON syntax errors and control characters in text that users supply.
#include "api/text/user_text.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "api/json/json_syntax.h"

namespace lockstep::api {
namespace THIS_FILE {

using namespace std::string_view_literals;

std::string json_error_of(std::string_view text) {
  const auto checked = checked_json(text);
  return checked ? "none" : checked.error().text;
}

TEST(UserText, json_may_have_a_byte_order_mark_and_crlf) {
  EXPECT_EQ(checked_json("\xef\xbb\xbf[\r\n1\r\n]\r\n").value(), "[\r\n1\r\n]\r\n");
}

TEST(UserText, a_json_mistake_is_reported_with_position_and_cause) {
  const std::pair<std::string_view, std::string_view> mistakes[] = {
      {" \n", "the text is empty"},
      {"[\r\n {\"a\": 1},\r\n]", "line 2, column 10: JSON does not allow a trailing comma"},
      {"{\"a\": 1, }", "line 1, column 8: JSON does not allow a trailing comma"},
      {"[\n // none\n]", "line 2, column 2: JSON does not allow comments"},
      {"# users\n[]", "line 1, column 1: JSON does not allow comments"},
      {"[] /* end */", "line 1, column 4: JSON does not allow comments"},
      {"[\"\xc3\xa9\" \"b\"]", "line 1, column 6: a comma or colon is missing"},
      {"['a']", "line 1, column 2: strings must be in straight double quotes"},
      {"[\u201cx\u201d]", "line 1, column 2: strings must be in straight double quotes"},
      {R"(["C:\Users"])", "line 1, column 6: invalid escape sequence"},
      {"[\"a\nb\"]", "line 1, column 4: line break or tab inside a string"},
      {"[\n1", "line 2, column 2: unexpected end of the text"},
      {"[]\n[]", "line 2, column 1: a second value"},
      {"[\n\"M\xfcller\"]", "line 2, column 3: byte 0xFC is not valid UTF-8"},
      {"\xff\xfe[\0]\0"sv, "the text is encoded as UTF-16"},
      {"\0[\0]"sv, "the text is encoded as UTF-16"}};
  for (const auto& [text, expected] : mistakes) {
    const std::string error = json_error_of(text);
    EXPECT_TRUE(error.starts_with("invalid JSON: " + std::string(expected))) << error;
  }
}

TEST(UserText, an_error_does_not_quote_the_text) {
  const std::string error = json_error_of(R"([{"password": hunter2}])");
  EXPECT_EQ(error, "invalid JSON: line 1, column 15: unexpected character");
}

TEST(UserText, only_characters_that_affect_the_display_are_escaped) {
  EXPECT_EQ(escape_controls("Zo\u00eb \U0001f600 \\ \u05d0"), "Zo\u00eb \U0001f600 \\ \u05d0");
  EXPECT_EQ(escape_controls("\0\t\r\n\x1b\x7f"sv), R"(\u0000\t\r\n\u001b\u007f)");
  EXPECT_EQ(escape_controls("\xc2\x85\xe2\x80\xa9\x9b"), R"(\u0085\u2029\x9b)");
  const std::string right_to_left_override{'\xe2', '\x80', '\xae'};
  EXPECT_EQ(escape_controls(right_to_left_override), R"(\u202e)");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
