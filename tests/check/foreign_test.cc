// How foreign judges are asked and what counts as an answer; the judges here are lines of shell.
#include "sim/check/foreign.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "tests/check/random_lists.h"

namespace lockstep::check {
namespace THIS_FILE {

class ForeignJudge : public testing::Test {
 protected:
  ~ForeignJudge() override { ::unsetenv("LOCKSTEP_KNOSSOS"); }

  // The answer of a judge that is this command, with the files and options as $1, $2 ...
  static Opinion opinion_of(const std::string& command, unsigned seconds = 20) {
    ::setenv("LOCKSTEP_KNOSSOS", ("judge() { " + command + "; }; judge").c_str(), 1);
    return ask(Foreign::knossos, {lists_of("ax1; rx1"), lists_of("ay2")}, seconds);
  }
};

TEST_F(ForeignJudge, gets_options_and_a_file_for_each_history) {
  const Opinion opinion = opinion_of(R"(echo "$# $1 $2 :valid? true"; cat "$4")");
  EXPECT_EQ(opinion.exit, 0);
  EXPECT_EQ(opinion.words,
            "4 --model list-append :valid? true\n"
            "{:index 0, :time 0, :process 0, :type :invoke, :f :txn, :value [[:append y 2]]}\n"
            "{:index 1, :time 1, :process 0, :type :ok, :f :txn, :value [[:append y 2]]}\n");
}

TEST_F(ForeignJudge, has_a_verdict_only_if_status_and_words_agree) {
  EXPECT_EQ(opinion_of("echo ':valid? false'; exit 1").exit, 1);
  EXPECT_EQ(opinion_of("echo ':valid? :unknown'; exit 2").exit, 2);
  EXPECT_EQ(opinion_of("echo ':valid? true'; exit 1").exit, 3);
  EXPECT_EQ(opinion_of("echo 'no such file'; exit 1").exit, 3);
  EXPECT_EQ(opinion_of("true").exit, 3);
  EXPECT_EQ(opinion_of("echo ':valid? false'; kill -9 $$").exit, 3);
  EXPECT_EQ(opinion_of("/no/such/program").exit, 3);
}

TEST_F(ForeignJudge, gets_a_time_limit_for_each_file) {
  EXPECT_EQ(opinion_of("echo $LOCKSTEP_TIME_LIMIT ':valid? true'", 40).words,
            "15.000 :valid? true\n");
}

TEST_F(ForeignJudge, cannot_print_control_characters) {
  EXPECT_EQ(opinion_of(R"(printf '\033[2J :valid? true\n')").words, "\\u001b[2J :valid? true\n");
}

TEST_F(ForeignJudge, that_takes_too_long_is_ended) {
  const Opinion opinion = opinion_of("sleep 600 & sleep 600; echo ':valid? true'", 1);
  EXPECT_EQ(opinion.exit, 2);
  EXPECT_EQ(opinion.words, "the external checker gave no verdict within 1 s\n");
}

TEST_F(ForeignJudge, that_is_not_there_is_told_how_to_get) {
  ::setenv("LOCKSTEP_KNOSSOS", "", 1);
  const char* path = std::getenv("PATH");
  const std::string old_path = path == nullptr ? "" : path;
  ::setenv("PATH", "/no/such/folder", 1);
  const Opinion opinion = ask(Foreign::knossos, {lists_of("ax1")}, 1);
  ::setenv("PATH", old_path.c_str(), 1);
  EXPECT_EQ(opinion.exit, 3);
  EXPECT_NE(opinion.words.find("lein deps"), std::string::npos);
}

}  // namespace THIS_FILE
}  // namespace lockstep::check
