#include "tests/sql/support/same_answer.h"

#include <gtest/gtest.h>

namespace lockstep::sql {

std::string same_answer(const RequestLimits& limits, const std::vector<std::vector<Text>>& setup,
                        const std::vector<Text>& probe, const Options& options) {
  Rig evolved({.seed = 1, .limits = limits});
  Rig reopened({.seed = 2, .cache_pages = 10, .limits = limits}, 2);
  evolved.run({"CREATE TABLE o(x)"});
  reopened.run({"CREATE TABLE o(x)"});
  for (const auto& texts : setup) {
    evolved.run(texts);
    reopened.run(texts);
  }
  EXPECT_TRUE(reopened.database->durable_point());
  reopened.options.seed = 3;
  reopened.reopen();
  const std::vector<std::string> commands{command({"INSERT INTO o VALUES(1)"}),
                                          command(probe, options),
                                          command({"INSERT INTO o VALUES(2)"})};
  const auto together = evolved.batch(commands);
  std::vector<std::string> apart;
  for (const auto& one : commands) apart.push_back(reopened.batch({one})[0]);
  EXPECT_EQ(together, apart);
  EXPECT_EQ(evolved.content(), reopened.content());
  const std::vector<Text> others{"SELECT group_concat(x) AS c FROM o"};
  EXPECT_EQ(evolved.query(others), reopened.query(others));
  return together.size() == 3 ? together[1] : together[0];
}

}  // namespace lockstep::sql
