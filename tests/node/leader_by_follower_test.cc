// What an operator asks of the leader by way of a follower, and what ends that leader's term: the
// follower may hear of the next leader before it hears the answer.
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class LeaderByFollower : public Drama {
 protected:
  void expect_done(std::size_t at, std::string method, std::string target, std::string body) {
    const std::size_t old = *world->leader();
    const auto response = world->ask((old + at) % 3,
                                     {.method = std::move(method),
                                      .target = std::move(target),
                                      .headers = {{"content-type", "application/json"}},
                                      .body = std::move(body)},
                                     seconds(5));
    ASSERT_TRUE(response);
    EXPECT_EQ(response->status, 200u) << response->body;
    world->run_for(seconds(2));
    EXPECT_NE(world->leader(), old);
  }
  std::string id_of(std::size_t behind_leader) {
    std::string id;
    world->machine((*world->leader() + behind_leader) % 3).as_step([&](node::Node& node) {
      id = node.status().self.value;
    });
    return R"({"id":")" + id + "\"}";
  }
};

TEST_F(LeaderByFollower, steps_down) {
  begin(3);
  for (const std::size_t at : {1u, 2u}) {
    expect_done(at, "POST", "/leader?wait", "");
    expect_done(at, "POST", "/leader?wait", id_of(1));
  }
}

TEST_F(LeaderByFollower, is_removed) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    begin(3, seed);
    expect_done(1 + seed % 2, "DELETE", "/remove", id_of(0));
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
