// Preferred leaders: the arithmetic of pauses, and the cases that the preference drill lacks.
#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "node/common/preference_pause.h"
#include "sim/clients/requests.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using node::PreferencePause;
using std::chrono::minutes;

wire::PreferenceReport report_of(const PreferencePause& pause, TimePoint now) {
  wire::PreferenceReport report;
  pause.add_to(report, now);
  return report;
}

TEST(PreferencePause, doubles_up_to_32_minutes_and_starts_again_after_30_quiet_minutes) {
  PreferencePause pause;
  TimePoint now{};
  for (const int length : {30, 60, 120, 240, 480, 960, 1920, 1920}) {
    now += pause.left(now) + minutes(29);
    pause.begin(now);
    EXPECT_EQ(pause.left(now), seconds(length));
  }
  now += pause.left(now) + minutes(30);
  pause.begin(now);
  EXPECT_EQ(pause.left(now), seconds(30));
}

TEST(PreferencePause, passes_between_clocks_and_a_late_report_does_not_undo_its_end) {
  const TimePoint here{};
  const TimePoint there = here + minutes(500);
  PreferencePause own;
  PreferencePause other;
  own.begin(here);
  const auto report = report_of(own, here + seconds(10));
  other.merge(report, there);
  EXPECT_EQ(other.left(there), seconds(20));
  other.clear(there);
  other.merge(report, there);
  EXPECT_EQ(other.left(there), Duration::zero());
  own.merge(report_of(other, there), here + seconds(11));
  EXPECT_EQ(own.left(here + seconds(11)), Duration::zero());
}

TEST(PreferenceReport, is_in_a_probe_reply_only_from_version_3_on) {
  const wire::ProbeReply reply{.api_addr = {},
                               .version = {},
                               .preference = {wire::PreferenceReport::Health::healthy, 1, 2, 3, 4}};
  wire::Frame frame{.from = {"a"}, .to = {"b"}, .body = reply, .version = wire::kAttemptsVersion};
  const std::string before = wire::encode_frame(frame);
  frame.version = wire::kLatencyVersion;
  std::string bytes = wire::encode_frame(frame);
  EXPECT_EQ(bytes.substr(before.size()),
            std::string("\x03\x01\0\0\0\x02\0\0\0\0\0\0\0\x03\x04\0\0\0", 18));
  EXPECT_EQ(wire::encode_frame(wire::decode_frame(bytes).value()), bytes);
  bytes[before.size()] = 4;
  EXPECT_FALSE(wire::decode_frame(bytes));
}

class PreferredLeaders : public MemberDrama {
 protected:
  void start(wire::ClusterVersion version = wire::kLatencyVersion) {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.node.versions.max = version;
    swarm.node.streams.recorded_bytes_max = 100;
    begin(swarm, 1);
    leader_ = world->leader().value();
    best_ = (leader_ + 1) % 3;
    second_ = (leader_ + 2) % 3;
  }

  api::Response post(const std::string& path, const std::string& body) {
    return world->ask(leader_, http_request("POST", path, body)).value_or(api::Response{});
  }

  api::Response prefer_both() {
    return post("/settings", R"({"preferred_leaders":[")" + id(best_).value + R"(",")" +
                                 id(second_).value + R"("]})");
  }

  void run_on_stream(const std::string& sql) {
    const api::Response response = post(
        "/v2/pipeline", R"({"baton":)" + baton_ +
                            R"(,"requests":[{"type":"execute","stmt":{"sql":")" + sql + "\"}}]}");
    const JsonCheck json(response.body);
    EXPECT_EQ(json.at("/results/0/type"), "ok") << response.body;
    baton_ = '"' + json.at("/baton") + '"';
  }

  std::size_t leader_ = 0;
  std::size_t best_ = 0;
  std::size_t second_ = 0;
  std::string baton_ = "null";
};

TEST_F(PreferredLeaders, need_version_3) {
  start(wire::kAttemptsVersion);
  const api::Response response = prefer_both();
  EXPECT_EQ(response.status, 409U);
  EXPECT_TRUE(response.body.contains("needs cluster version 3, but the cluster is at version 2"));
}

TEST_F(PreferredLeaders, skip_a_removed_node) {
  start();
  ASSERT_EQ(prefer_both().status, 200U);
  world->crash(best_, {}, std::nullopt);
  remove(leader_, best_, false);
  ASSERT_TRUE(until([&] { return world->leader() == second_; }, seconds(25))) << violation();
  EXPECT_EQ(status(second_).preference.reason, "node " + id(best_).value + " is not a member");
}

TEST_F(PreferredLeaders, survive_a_forced_recovery) {
  start();
  ASSERT_EQ(prefer_both().status, 200U);
  world->recover_all(std::vector<Duration>(3, milliseconds(1)));
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  EXPECT_EQ(status(second_).settings.value().preferred_leaders,
            (std::vector{id(best_), id(second_)}));
  EXPECT_TRUE(until([&] { return world->leader() == best_; }, seconds(25))) << violation();
}

TEST_F(PreferredLeaders, wait_for_a_transaction_that_is_too_large_to_repeat) {
  start();
  run_on_stream("CREATE TABLE large(v)");
  ASSERT_EQ(prefer_both().status, 200U);
  run_on_stream("BEGIN");
  for (int i = 0; i < 15; ++i) {
    run_on_stream("INSERT INTO large VALUES('" + std::string(100, 'x') + "')");
    world->run_for(seconds(1));
  }
  EXPECT_TRUE(status(leader_).preference.reason.ends_with("running write or transaction"));
  run_on_stream("COMMIT");
  EXPECT_TRUE(until([&] { return world->leader() == best_; }, seconds(1))) << violation();
}

TEST_F(PreferredLeaders, keep_their_pause_when_a_node_reopens_and_hears_no_other) {
  start();
  ASSERT_EQ(prefer_both().status, 200U);
  ASSERT_TRUE(converge(*world, seconds(5))) << violation();
  const std::size_t deposed = leader_;
  const std::uint64_t starts = world->machine(deposed).starts();
  world->network().split(std::uint64_t{1} << deposed);
  ASSERT_TRUE(write(new_leader(deposed).value(), 1, 1));
  world->run_for(seconds(2));
  for (const std::size_t each : {best_, second_})
    world->machine(each).as_step([](node::Node& node) { node.snapshot(0, nullptr); });
  world->run_for(seconds(1));
  world->network().heal(true);
  ASSERT_TRUE(until([&] { return world->machine(deposed).starts() > starts && runs(deposed); }));
  EXPECT_GT(status(deposed).preference.pause_left, seconds(20));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
