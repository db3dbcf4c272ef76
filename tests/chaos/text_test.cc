#include "chaos/util/text.h"

#include <gtest/gtest.h>

#include <sstream>

namespace lockstep::chaos {
namespace THIS_FILE {

TEST(Text, control_characters_and_malformed_utf8_are_escaped) {
  EXPECT_EQ(printable("a\x1b[2J\r\n\x7f"), R"(a\x1b[2J\x0d\x0a\x7f)");
  EXPECT_EQ(printable("\xc2\x9b \x9b \xe0\x80\x9b \xe2\x82"),
            R"(\xc2\x9b \x9b \xe0\x80\x9b \xe2\x82)");
  EXPECT_EQ(printable("é € 😀"), "é € 😀");
}

TEST(Text, a_detail_line_cannot_pass_for_a_verdict) {
  EXPECT_EQ(indented("error\nseed 1: ok\r"), "  error\n  seed 1: ok\\x0d\n");
  EXPECT_EQ(indented(""), "");
}

TEST(Text, shell_words_are_quoted_only_if_needed) {
  EXPECT_EQ(shell_quoted("a/b-1.json"), "a/b-1.json");
  EXPECT_EQ(shell_quoted("it's $x"), R"('it'\''s $x')");
}

TEST(Text, a_log_line_counts_once_if_it_has_any_fragment) {
  std::istringstream log("old\nnew\nold and new\nother\n");
  EXPECT_EQ(count_lines_with(log, "old|new"), 3u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
