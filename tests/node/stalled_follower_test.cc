// A follower that applies nothing: where its reads go, and when it is ready.
#include <cstddef>
#include <optional>
#include <string>

#include "node/read/stall.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(Stall, begins_when_the_leader_is_first_heard_to_be_ahead) {
  const auto at = [](int ms) { return TimePoint(milliseconds(ms)); };
  node::Stall stall;
  stall.heard_leader(at(0), {5}, {5});
  EXPECT_EQ(stall.behind(at(60'000), {5}), std::nullopt);
  stall.heard_leader(at(60'000), {6}, {5});
  stall.heard_leader(at(68'000), {9}, {5});
  EXPECT_EQ(stall.behind(at(69'999), {5}), std::nullopt);
  EXPECT_EQ(stall.behind(at(70'000), {5}), LogIndex{9});
  EXPECT_EQ(stall.behind(at(70'000), {6}), std::nullopt);
  stall.heard_leader(at(71'000), {9}, {6});
  EXPECT_EQ(stall.behind(at(80'000), {6}), std::nullopt);
  stall.heard_leader(at(82'000), {6}, {6});
  EXPECT_EQ(stall.behind(at(82'000), {6}), std::nullopt);
}

// The parameter is the cluster version.
class StalledFollower : public MemberDrama,
                        public testing::WithParamInterface<wire::ClusterVersion> {
 protected:
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.node.versions.max = GetParam();
    begin(swarm, 1);
    world->run_for(seconds(15));
    leader_ = world->leader().value();
    follower_ = (leader_ + 1) % 3;
    world->machine(follower_).hold_applier(true);
  }
  std::string post(const std::string& target, const std::string& body) {
    const auto response = world->ask(
        follower_, {.method = "POST", .target = target, .headers = {}, .body = body}, seconds(20));
    return response ? response->body : "no response";
  }
  unsigned readyz(std::size_t machine) {
    return world->ask(machine, {.method = "GET", .target = "/readyz", .headers = {}, .body = ""})
        .value()
        .status;
  }

  std::size_t leader_ = 0;
  std::size_t follower_ = 0;
};

TEST_P(StalledFollower, forwards_even_the_first_linearizable_read) {
  ASSERT_TRUE(write(leader_, 1, 41));
  TimePoint began = world->now();
  EXPECT_EQ(read(follower_, 1, check::Level::linearizable), "41");
  EXPECT_LT(world->now() - began, milliseconds(1'200));
  world->run_for(milliseconds(500));
  ASSERT_TRUE(write(leader_, 1, 42));
  began = world->now();
  EXPECT_EQ(read(follower_, 1, check::Level::linearizable), "42");
  EXPECT_LT(world->now() - began, milliseconds(100));
  EXPECT_EQ(read(follower_, 1, check::Level::none), "nil");
}

TEST_P(StalledFollower, forwards_the_reads_of_a_request_and_of_a_stream) {
  ASSERT_TRUE(write(leader_, 1, 41));
  const std::string sql = R"("SELECT v FROM kv WHERE k = 1")";
  EXPECT_TRUE(post("/db/request?level=linearizable", '[' + sql + ']').contains("[[41]]"));
  const std::string streamed =
      post("/v3/pipeline",
           R"({"requests":[{"type":"execute","stmt":{"sql":)" + sql + R"(}},{"type":"close"}]})");
  EXPECT_TRUE(streamed.contains(R"("value":"41")")) << streamed;
}

TEST_P(StalledFollower, is_unready_from_ten_seconds_on_until_it_applies_again) {
  ASSERT_TRUE(write(leader_, 1, 1));
  world->run_for(milliseconds(9'900));
  EXPECT_EQ(readyz(follower_), 200U);
  world->run_for(milliseconds(2'200));
  EXPECT_EQ(readyz(follower_), 503U);
  EXPECT_TRUE(status(follower_).waits_for.contains("applied nothing for at least 10s"))
      << status(follower_).waits_for;
  EXPECT_EQ(readyz(leader_), 200U);
  world->machine(follower_).hold_applier(false);
  EXPECT_EQ(readyz(follower_), 200U);
  EXPECT_EQ(violation(), "");
}

TEST_P(StalledFollower, is_ready_as_the_leader) {
  ASSERT_TRUE(write(leader_, 1, 1));
  ASSERT_TRUE(until([&] { return !status(follower_).ready; }, seconds(13)));
  world->machine(leader_).as_step(
      [&](node::Node& node) { node.transfer_leadership(id(follower_), [](const Status&) {}); });
  ASSERT_TRUE(until([&] { return world->leader() == follower_; }));
  EXPECT_EQ(readyz(follower_), 200U);
}

TEST_P(StalledFollower, stays_ready_while_the_leader_applies_nothing_either) {
  world->machine(leader_).hold_applier(true);
  EXPECT_FALSE(write(leader_, 1, 1));
  world->run_for(seconds(15));
  ASSERT_GT(core(follower_).commit(), status(follower_).applied);
  for (std::size_t each = 0; each < 3; ++each) EXPECT_EQ(readyz(each), 200U) << each;
}

INSTANTIATE_TEST_SUITE_P(ClusterVersions, StalledFollower,
                         testing::Values(wire::kFirstVersion, wire::kAttemptsVersion,
                                         wire::kLatencyVersion));

}  // namespace THIS_FILE
}  // namespace lockstep::sim
