// Scenario tests of discovery, mostly with DNS answers that the test dictates. Sweeps cover random
// faults.
#include <functional>
#include <map>
#include <vector>

#include "base/bugs.h"
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

// Gives one machine the current addresses of some machines, and further addresses.
class DictatedNames final : public env::NameService {
 public:
  DictatedNames(World& world, std::size_t machine) : world_(world), machine_(machine) {}

  void look_up(std::function<void(Addresses)> done) override {
    std::vector<std::string> answer = extra;
    for (const std::size_t each : listed) answer.push_back(world_.machine(each).raft_address());
    world_.queue().after(milliseconds(1), [this, done = std::move(done), answer] {
      world_.machine(machine_).post([done, answer] { done(answer); });
    });
  }

  std::vector<std::size_t> listed;
  std::vector<std::string> extra;

 private:
  World& world_;
  std::size_t machine_;
};

class DnsScenario : public testing::Test {
 protected:
  void prepare(std::size_t nodes, std::size_t expect) {
    Swarm swarm = calm_swarm();
    swarm.nodes = nodes;
    swarm.discovery = {.mode = DiscoveryMode::dns, .expect = expect};
    world = std::make_unique<World>(1, swarm);
    for (std::size_t i = 0; i < nodes; ++i) names.try_emplace(i, *world, i);
    world->on_start = [this](std::size_t machine, node::NodeOptions& options) {
      options.names = &names.at(machine);
    };
  }
  void list(const std::vector<std::size_t>& machines) {
    for (auto& [machine, service] : names) service.listed = machines;
  }
  void start(const std::vector<std::size_t>& machines) {
    for (const std::size_t each : machines) world->start_machine(each);
  }
  std::size_t voters_at(std::size_t machine) {
    return world->machine(machine).node().core().membership().voter_count();
  }
  bool reaches(std::size_t machine, std::size_t voters, Duration bound = seconds(8)) {
    return world->run_until([&] { return world->leader() && voters_at(machine) == voters; }, bound);
  }
  std::string waits_for(std::size_t machine) {
    return world->machine(machine).node().status().waits_for;
  }
  void TearDown() override {
    const auto& violation = world->violations().first();
    EXPECT_EQ(violation ? violation->text : "", "");
  }

  std::map<std::size_t, DictatedNames> names;
  std::unique_ptr<World> world;
};

TEST_F(DnsScenario, voters_beyond_the_expected_number_join_the_same_cluster) {
  prepare(5, 2);
  list({0, 1, 2, 3, 4});
  start({4, 3, 2, 1, 0});
  EXPECT_TRUE(reaches(4, 5));
}

TEST_F(DnsScenario, stale_record_delays_the_bootstrap_until_it_expires) {
  prepare(3, 3);
  list({0, 1, 2});
  names.at(1).extra = {"gone:4002"};
  start({0, 1, 2});
  world->run_for(seconds(30));
  for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(voters_at(i), 0U);
  EXPECT_TRUE(waits_for(1).contains("no reply from gone:4002")) << waits_for(1);
  names.at(1).extra.clear();
  EXPECT_TRUE(reaches(1, 3, seconds(20)));
}

TEST_F(DnsScenario, new_voters_do_not_bootstrap_beside_a_cluster_that_they_cannot_reach) {
  prepare(5, 2);
  list({3, 4});
  start({3, 4});
  ASSERT_TRUE(reaches(3, 2));
  world->network().split(0b00111);
  list({0, 1, 2, 3, 4});
  start({0, 1, 2});
  world->run_for(seconds(30));
  EXPECT_EQ(voters_at(0), 0U);
  world->network().heal(false);
  EXPECT_TRUE(reaches(0, 5));
}

TEST_F(DnsScenario, minority_of_a_cluster_is_followed_only_when_nothing_else_is_listed) {
  prepare(4, 3);
  list({0, 1, 2});
  start({0, 1, 2});
  ASSERT_TRUE(reaches(0, 3));
  names.at(3).listed = {1, 3};
  names.at(3).extra = {"gone:4002"};
  start({3});
  world->run_for(seconds(40));
  EXPECT_EQ(voters_at(3), 0U);
  EXPECT_TRUE(waits_for(3).contains("not to a majority")) << waits_for(3);
  names.at(3).extra.clear();
  EXPECT_TRUE(reaches(3, 4, seconds(30)));
}

TEST_F(DnsScenario, members_find_each_other_after_all_have_moved) {
  prepare(3, 3);
  list({0, 1, 2});
  start({0, 1, 2});
  ASSERT_TRUE(reaches(0, 3));
  list({});
  for (std::size_t i = 0; i < 3; ++i) world->move_machine(i, milliseconds(1));
  world->run_for(seconds(20));
  ASSERT_FALSE(world->leader());
  list({0, 1, 2});
  EXPECT_TRUE(converge(*world, seconds(10)));
}

TEST(KeyScenario, leader_that_lost_its_disk_does_not_bootstrap_again) {
  for (const Bug bug : {Bug::none, bug_named("key_owner_bootstraps")}) {
    Swarm swarm = calm_swarm();
    swarm.discovery.mode = DiscoveryMode::key;
    World world(1, swarm);
    world.start();
    ASSERT_TRUE(converge(world, seconds(30)));
    switch_bug_on(bug);
    world.lose_disk(world.leader().value_or(0), milliseconds(1), true);
    const bool converged = converge(world, seconds(30));
    switch_bug_on(Bug::none);
    EXPECT_EQ(converged, bug == Bug::none);
    EXPECT_EQ(world.violations().first().value_or(Violation{}).rule,
              bug == Bug::none ? "" : "discovery led to two clusters");
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
