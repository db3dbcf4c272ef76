#include "base/flags/command_line.h"

#include <gtest/gtest.h>

namespace lockstep {
namespace THIS_FILE {

std::string split(const std::vector<std::string>& words) {
  const auto arguments = split_command_line(words, {"--seed", "--seeds", "--init"}, {"--json"});
  if (!arguments) return arguments.error().text;
  std::string text;
  for (const auto& [name, value] : *arguments) text.append(name).append("(" + value + ")");
  return text;
}

TEST(CommandLine, keeps_the_order_and_takes_both_forms_of_a_value) {
  EXPECT_EQ(split({"--seed", "1", "file", "--json", "--seed=2=3", "-h"}),
            "--seed(1)(file)--json()--seed(2=3)--help()");
}

TEST(CommandLine, a_value_may_be_empty_or_begin_with_a_dash) {
  EXPECT_EQ(split({"--init=", "--init", "", "--init", "-1", "--init", "-", "--init", "-- a\nb"}),
            "--init()--init()--init(-1)--init(-)--init(-- a\nb)");
}

TEST(CommandLine, an_error_names_the_option_and_not_its_value) {
  EXPECT_EQ(split({"--usr=bob:secret"}), "unknown option --usr");
  EXPECT_EQ(split({"--js"}), "unknown option --js");
  EXPECT_EQ(split({"--json", "--seed"}), "--seed needs a value");
  EXPECT_TRUE(split({"--json=1"}).contains("--json"));
}

}  // namespace THIS_FILE
}  // namespace lockstep
