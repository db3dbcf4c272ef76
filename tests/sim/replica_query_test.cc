#include "sim/report/replica_query.h"

#include <gtest/gtest.h>

#include <string>

#include "sim/clients/final/finale.h"
#include "sim/clients/workload.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(ReplicaQuery, reads_the_wal_of_a_stopped_node_and_ignores_a_torn_transaction) {
  World world(1, calm_swarm());
  world.start();
  ASSERT_TRUE(converge(world, seconds(20)) && set_up(world, seconds(20)));
  const auto write = [&world](std::int64_t value) {
    const Task task{.act = Act::write, .key = 1, .value = value};
    ASSERT_TRUE(world.ask(0, make_request(task, 1, seconds(1), false)));
    world.run_for(seconds(1));
  };
  write(7);
  write(8);
  world.crash(2, {}, std::nullopt);
  write(9);
  const std::string query = "SELECT k, v, NULL AS n, x'0f' AS b FROM kv";
  SimDisk& stopped = world.machine(2).disk();
  EXPECT_EQ(query_replica(world.machine(1).disk(), query).value(), "k|v|n|b\n1|9|NULL|x'0f'\n");
  EXPECT_EQ(query_replica(stopped, query).value(), "k|v|n|b\n1|8|NULL|x'0f'\n");
  stopped.flip_bit("db.sqlite-wal", stopped.contents("db.sqlite-wal")->size() - 1, 0);
  EXPECT_EQ(query_replica(stopped, "SELECT v FROM kv").value(), "v\n7\n");
  EXPECT_EQ(query_replica(stopped, "SELECT * FROM no").error().text, "no such table: no");
  EXPECT_EQ(query_replica(stopped, "DELETE FROM kv").error().text, "the statement is not a query");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
