#include "node/stream/owner/statement_rules.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

namespace lockstep::node {
namespace THIS_FILE {

std::size_t statements_in_step(const std::string& query_only) {
  Step step;
  step.state.pragmas["query_only"] = query_only;
  step.commands.emplace_back(command_for("BEGIN IMMEDIATE"));
  step.expects_transaction = true;
  LookAheadFn look_ahead = [](const LookAhead&) {
    return std::vector{command_for("DELETE FROM t")};
  };
  add_look_ahead(step, sql::TransactionControl::none, look_ahead, 8);
  return step.commands.size();
}

TEST(StatementRules, begin_immediate_runs_alone_with_query_only) {
  EXPECT_EQ(statements_in_step("ON"), 1U);
  EXPECT_EQ(statements_in_step("0"), 2U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
