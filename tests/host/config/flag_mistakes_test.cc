// Command lines as people mistype them, and the help that they then read.
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "host/config/flags.h"

namespace lockstep::host {
namespace THIS_FILE {

using Words = std::vector<std::string_view>;

std::string error_of(const Words& words) {
  const auto line = parse_command_line(words);
  return line ? "none" : line.error().text;
}

TEST(FlagMistakes, a_boolean_with_a_separate_value_is_explained) {
  EXPECT_TRUE(error_of({"-fk", "true", "d"}).ends_with("write -fk=true"));
  EXPECT_TRUE(error_of({"-fk", "false", "-node-id", "1", "d"}).ends_with("write -fk=false"));
  const auto line = parse_command_line(Words{"-fk", "true"});
  ASSERT_TRUE(line);
  EXPECT_EQ(line->config.data_folder, "true");
  ASSERT_EQ(line->config.notes.size(), 1U);
  EXPECT_TRUE(line->config.notes[0].ends_with("write -fk=true"));
}

TEST(FlagMistakes, a_flag_does_not_become_the_value_of_another) {
  EXPECT_EQ(error_of({"-http-allow-origin", "-auth=users.json", "d"}),
            "flag -http-allow-origin needs a value, but the flag -auth follows it");
  EXPECT_TRUE(error_of({"-node-id", "--join", "a:1"}).contains("the flag -join follows it"));
  EXPECT_EQ(error_of({"-node-id=-fk", "d"}), "none");
}

TEST(FlagMistakes, an_empty_value_does_not_unprotect_a_port_that_others_reach) {
  for (const char* flag : {"-auth", "-http-cert", "-node-cert", "-cluster-secret-file"}) {
    EXPECT_TRUE(error_of({"-http-addr=a:1", "-raft-addr=a:2", flag, "", "d"}).contains("is empty"))
        << flag;
    EXPECT_EQ(error_of({flag, "", "d"}), "none") << flag;
  }
  EXPECT_EQ(error_of({"-http-addr=a:1", "-auth=", "-auth=users.json", "-join=", "d"}), "none");
}

TEST(FlagMistakes, no_error_shows_a_password) {
  const std::vector<Words> lines{{"-join", "http://ops:tulip@a:1", "d"},
                                 {"-join", "http://ops:tulip,7@a:1", "d"},
                                 {"-join", "a:1,", "http://ops:tulip@b:1", "d"},
                                 {"-http-addr", "http://ops:tulip@a:1", "d"},
                                 {"-raft-adv-addr", "ops:tulip@a:1", "d"},
                                 {"-join-as", "ops:tulip", "-auth", "f", "d"},
                                 {"d", "-join-as=ops:tulip"},
                                 {"d", "http://ops:tulip@a:1"}};
  for (const Words& words : lines) {
    const std::string error = error_of(words);
    EXPECT_NE(error, "none") << words[1];
    EXPECT_FALSE(error.contains("tulip") || error.contains("IPv6")) << error;
  }
}

TEST(FlagMistakes, the_help_gives_each_default_once) {
  std::istringstream help(help_text());
  for (std::string line; std::getline(help, line);)
    EXPECT_EQ(line.find("(default"), line.rfind("(default")) << line;
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
