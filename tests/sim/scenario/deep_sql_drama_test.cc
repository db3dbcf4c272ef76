// A committed entry that would overflow SQLite's stack, as release 0.1.0 could leave in a log.
#include "tests/sim/support/drama.h"
#include "tests/sql/support/deep_sql.h"

namespace lockstep::sim {
namespace THIS_FILE {

class DeepSqlDrama : public Drama {};

TEST_F(DeepSqlDrama, nodes_apply_the_entry_and_start_again_with_it_in_their_logs) {
  begin(3);
  const std::size_t leader = world->leader().value_or(0);
  ASSERT_TRUE(write(leader, 1, 10));
  wire::CommandWriter writer(wire::CommandKind::execute, false, false, {});
  writer.statement("CREATE TABLE z AS SELECT " + sql::collate_chain(200'000));
  std::string error;
  // Node::write() is behind the check that the HTTP layer makes.
  world->machine(leader).as_step([&](node::Node& node) {
    node.write(writer.take(), [&error](Result<node::Answer> answer) {
      error = answer ? std::get<sql::SqlError>(answer->result.statements.at(0).outcome).text
                     : answer.error().text;
    });
  });
  world->run_until([&] { return !error.empty(); }, seconds(30));
  EXPECT_EQ(error, sql::kNestedTooDeeply);
  for (std::size_t i = 0; i < 3; ++i) world->crash(i, {}, milliseconds(20));
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  EXPECT_EQ(read(0, 1, check::Level::linearizable), "10");
  EXPECT_TRUE(write(0, 1, 11));
  EXPECT_TRUE(converge(*world, seconds(10))) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
