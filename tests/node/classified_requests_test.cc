// To find out whether a request only reads may take as long as any read, and is treated like one.
#include "tests/node/read_pool_rig.h"

namespace lockstep::node::pool_rig {
namespace THIS_FILE {

TEST_F(LongReads, a_classification_is_put_on_trial_and_dropped_when_nobody_wants_it) {
  begin(1);
  meanwhile_ = [this] { ASSERT_TRUE(turns_.run_next()); };  // so long that trials begin
  ask("long");
  lanes_.finish(0);
  const auto demand = std::make_shared<sql::Demand>();
  std::vector<Result<bool>> verdicts;
  for (int i = 0; i < 3; ++i)
    pool_->classify("lengthy", demand,
                    [&](const std::string&, Result<bool> verdict) { verdicts.push_back(verdict); });
  for (int i = 0; i < 3; ++i) lanes_.finish(0);
  EXPECT_TRUE(verdicts.empty());
  demand->end();
  ASSERT_TRUE(turns_.run_next());
  ASSERT_FALSE(verdicts.empty());
  EXPECT_EQ(verdicts.back().error().code, Errc::out_of_service);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node::pool_rig
