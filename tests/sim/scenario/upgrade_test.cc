// Scenarios of the cluster version: mixed binaries, raising the version, and going back.
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class UpgradeScenario : public MemberDrama {
 protected:
  void start_with(const std::vector<wire::VersionRange>& binaries, bool together = false) {
    Swarm swarm = calm_swarm();
    swarm.nodes = binaries.size();
    swarm.expect = together;
    world.emplace(1, swarm, [this](const TraceEvent& event) {
      if (event.kind == EventKind::log || event.kind == EventKind::node) log_ += event_line(event);
    });
    for (std::size_t i = 0; i < binaries.size(); ++i) world->upgrades().install(i, binaries[i]);
    world->start();
  }
  void TearDown() override { world.reset(); }
  void settle() { ASSERT_TRUE(converge(*world, seconds(30))) << violation(); }
  void replace(std::size_t machine, wire::VersionRange binary) {
    world->crash(machine, {}, milliseconds(10));
    world->upgrades().install(machine, binary);
    world->run_for(milliseconds(20));
  }
  // Three nodes of this release at the first version, led by n1.
  void start_upgraded() {
    start_with({kFirstRelease, kThisRelease, kThisRelease});
    settle();
    replace(0, kThisRelease);
    settle();
    hand_over_to(0);
  }
  void request_raise(wire::ClusterVersion version) {
    raised_.reset();
    world->upgrades().raise(*world->leader(), version, [this](const Status& status) {
      raised_ = status ? "" : status.error().text;
    });
  }
  // The error, or "" for success.
  std::string raise(wire::ClusterVersion version) {
    request_raise(version);
    until([this] { return raised_.has_value(); });
    return raised_.value_or("no answer");
  }
  // Sends a change to a follower, and returns the status and the body of the response.
  std::string post_settings(std::string body) {
    const auto response = world->ask(
        (world->leader().value_or(0) + 1) % world->size(),
        {.method = "POST", .target = "/settings", .headers = {}, .body = std::move(body)});
    return response ? std::to_string(response->status) + " " + response->body : "no response";
  }
  wire::ClusterVersion version(std::size_t machine) {
    return node::version_of(core(machine).membership());
  }

  std::string log_;
  std::optional<std::string> raised_;
};

TEST_F(UpgradeScenario, binaries_go_up_and_down_until_the_version_is_raised) {
  start_with({kFirstRelease, kFirstRelease, kFirstRelease});
  settle();
  for (const wire::VersionRange binary : {kThisRelease, kFirstRelease, kThisRelease}) {
    for (std::size_t i = 0; i < 3; ++i) {
      replace(i, binary);
      ASSERT_TRUE(set_up(*world, seconds(10))) << violation();
      settle();
      EXPECT_EQ(status(i).differs, "");
    }
    world->run_for(seconds(3));
    EXPECT_EQ(version(0), 1u);
  }
  EXPECT_EQ(raise(2), "");
  settle();
  unsigned frames_of_version_2 = 0;
  Subscription watching = world->on_frame.subscribe(
      [&](std::string_view frame) { frames_of_version_2 += frame[0] == 9 ? 1 : 0; });
  ASSERT_TRUE(set_up(*world, seconds(10))) << violation();
  watching.reset();
  EXPECT_GT(frames_of_version_2, 0u);
  EXPECT_EQ(raise(2), "");
  EXPECT_EQ(raise(1), "the cluster version is 2 and cannot be lowered");
  EXPECT_EQ(violation(), "");
}

TEST_F(UpgradeScenario, the_previous_release_can_come_back_until_version_4) {
  start_with({kPreviousRelease, kPreviousRelease, kPreviousRelease});
  settle();
  for (const wire::VersionRange binary : {kThisRelease, kPreviousRelease, kThisRelease}) {
    for (std::size_t i = 0; i < 3; ++i) {
      EXPECT_EQ(version(i), 3U);
      replace(i, binary);
      ASSERT_TRUE(set_up(*world, seconds(10))) << violation();
      settle();
      if (i < 2) {
        EXPECT_TRUE(raise(4).contains("supports only versions 1 to 3")) << *raised_;
      }
    }
  }
  EXPECT_EQ(raise(4), "");
  settle();
  replace(2, kPreviousRelease);
  EXPECT_FALSE(runs(2));
  EXPECT_TRUE(log_.contains("at cluster version 4, but this binary supports only versions 1 to 3"));
  EXPECT_EQ(violation(), "");
}

TEST_F(UpgradeScenario, a_raise_needs_the_confirmation_of_every_member) {
  start_upgraded();
  replace(2, kFirstRelease);
  settle();
  EXPECT_TRUE(raise(2).contains("node n3 supports only version 1.")) << *raised_;
  replace(2, kThisRelease);
  settle();
  EXPECT_TRUE(raise(5).contains("node n1 supports only versions 1 to 4")) << *raised_;
  world->crash(2, {}, std::nullopt);
  EXPECT_TRUE(raise(2).contains("no response from n3")) << *raised_;
  EXPECT_EQ(version(0), 1u);
}

TEST_F(UpgradeScenario, an_old_binary_refuses_a_directory_of_a_raised_version) {
  start_upgraded();
  ASSERT_EQ(raise(2), "");
  settle();
  replace(2, kFirstRelease);
  EXPECT_FALSE(runs(2));
  EXPECT_TRUE(log_.contains("is at cluster version 2, but this binary supports only version 1"));
  EXPECT_EQ(violation(), "");
  replace(2, kThisRelease);
  settle();
}

TEST_F(UpgradeScenario, a_binary_that_dropped_the_version_refuses_the_directory) {
  start_with({kFirstRelease});
  settle();
  replace(0, {2, 2});
  EXPECT_FALSE(runs(0));
  EXPECT_TRUE(log_.contains("raise the cluster version first")) << log_;
  EXPECT_EQ(violation(), "");
}

TEST_F(UpgradeScenario, a_node_downgraded_during_a_raise_does_not_store_it) {
  start_upgraded();
  request_raise(2);
  ASSERT_TRUE(until([this] { return version(0) == 2; }));
  // Without n2 the raise stays uncommitted, so the leader sends it in frames that n3 can read.
  world->crash(1, {}, milliseconds(200));
  replace(2, kFirstRelease);
  world->run_for(seconds(3));
  EXPECT_EQ(raised_, "");
  EXPECT_EQ(version(2), 1u);
  EXPECT_TRUE(log_.contains("they raise the cluster version to 2"));
  EXPECT_TRUE(log_.contains("uses cluster version 2, which this binary does not support"));
  replace(2, kThisRelease);
  settle();
}

TEST_F(UpgradeScenario, a_concurrent_change_of_foreign_keys_keeps_the_raise) {
  start_upgraded();
  const auto enforce = [](node::Node& node) {
    node.change_settings({.foreign_keys = true}, [](const Status&) {});
  };
  request_raise(2);
  for (int i = 0; i < 5; ++i) world->machine(0).as_step(enforce);
  world->run_for(seconds(2));
  EXPECT_EQ(violation(), "");
  EXPECT_EQ(status(1).settings, (node::ClusterSettings{.version = 2, .foreign_keys = true}));
}

TEST_F(UpgradeScenario, the_settings_of_streams_need_version_2) {
  start_upgraded();
  for (const std::string name : {"concurrent_transactions", "stream_foreign_keys"})
    EXPECT_EQ(post_settings("{\"" + name + "\":true}"),
              "409 " + name +
                  " needs cluster version 2, but the cluster is at version 1. Upgrade every "
                  "member, then send {\"cluster_version\": 2} to POST /settings\n");
  EXPECT_EQ(status(0).settings, node::ClusterSettings{});
  ASSERT_EQ(raise(2), "");
  EXPECT_EQ(post_settings(R"({"concurrent_transactions":true})"), "200 ");
  EXPECT_EQ(status(0).settings,
            (node::ClusterSettings{.version = 2, .concurrent_transactions = true}));
}

TEST_F(UpgradeScenario, check_vectors_needs_version_4) {
  start_upgraded();
  ASSERT_EQ(raise(3), "");
  EXPECT_EQ(post_settings(R"({"check_vectors":true})"),
            "409 check_vectors needs cluster version 4, but the cluster is at version 3. Upgrade "
            "every member, then send {\"cluster_version\": 4} to POST /settings\n");
  ASSERT_EQ(raise(4), "");
  EXPECT_EQ(post_settings(R"({"check_vectors":true})"), "200 ");
  EXPECT_EQ(status(0).settings, (node::ClusterSettings{.version = 4, .check_vectors = true}));
}

TEST_F(UpgradeScenario, other_changes_and_a_forced_recovery_keep_the_version_and_the_settings) {
  start_with({kThisRelease, kThisRelease, kThisRelease});
  settle();
  for (const std::string name :
       {"concurrent_transactions", "stream_foreign_keys", "foreign_keys", "check_vectors"})
    EXPECT_EQ(post_settings("{\"" + name + "\":true}"), "200 ");
  settle();
  const ClusterId before = status(0).cluster;
  world->recover_all({milliseconds(10), milliseconds(10), milliseconds(10)});
  world->run_for(milliseconds(20));
  settle();
  EXPECT_NE(status(0).cluster, before);
  for (std::size_t i = 0; i < 3; ++i)
    EXPECT_EQ(status(i).settings, (node::ClusterSettings{.version = 4,
                                                         .foreign_keys = true,
                                                         .concurrent_transactions = true,
                                                         .stream_foreign_keys = true,
                                                         .check_vectors = true}));
}

TEST_F(UpgradeScenario, a_node_that_lacks_the_version_cannot_join) {
  start_with({kThisRelease, kFirstRelease});
  ASSERT_TRUE(until([this] {
    return status(1).waits_for.contains("is at version 4, but node n2 supports only version 1");
  })) << status(1).waits_for;
  EXPECT_EQ(core(0).membership().members.size(), 1u);
  replace(1, kThisRelease);
  settle();
}

TEST_F(UpgradeScenario, a_new_cluster_starts_at_the_highest_common_version) {
  start_with({kThisRelease, kFirstRelease, kThisRelease}, true);
  settle();
  EXPECT_EQ(version(0), 1u);
  start_with({kThisRelease, {2, 2}, kThisRelease}, true);
  settle();
  EXPECT_EQ(version(0), 2u);
  start_with({kFirstRelease, {2, 2}}, true);
  world->run_for(seconds(3));
  EXPECT_TRUE(status(0).waits_for.contains("supports only cluster version 2"))
      << status(0).waits_for;
}

TEST_F(UpgradeScenario, bug_version_ignored_at_join_is_found) {
  const BugOn bug(bug_named("version_ignored_at_join"));
  start_with({kThisRelease, kFirstRelease});
  world->run_for(seconds(5));
  EXPECT_TRUE(violation().contains("unsupported cluster version")) << violation();
}

TEST_F(UpgradeScenario, bug_version_raised_unconfirmed_is_found) {
  const BugOn bug(bug_named("version_raised_unconfirmed"));
  start_upgraded();
  replace(2, kFirstRelease);
  world->crash(2, {}, std::nullopt);
  raise(2);
  EXPECT_TRUE(violation().contains("invalid cluster version change")) << violation();
}

TEST_F(UpgradeScenario, bug_new_format_too_early_is_found) {
  const BugOn bug(bug_named("new_format_too_early"));
  start_upgraded();
  raise(2);
  EXPECT_TRUE(violation().contains("format newer than the cluster version")) << violation();
}

TEST(ClusterSettings, those_of_release_0_1_0_mean_the_first_version) {
  raft::Membership membership;
  EXPECT_EQ(node::settings_of(membership), std::nullopt);
  EXPECT_EQ(node::version_of(membership), 1u);
  membership.settings =
      "\x01"
      "abcdefgh\x01";
  EXPECT_EQ(node::settings_of(membership),
            (node::ClusterSettings{.version = 1, .foreign_keys = true}));
}

TEST(ClusterSettings, have_a_fixed_encoding_that_later_formats_extend) {
  node::ClusterSettings settings{.version = 7, .foreign_keys = true};
  raft::Membership membership;
  membership.settings = encode(settings);
  EXPECT_EQ(membership.settings, std::string("\x02\0\0\0\0\0\0\0\0\x01\x07\0\0\0", 14));
  settings.restore_failed = true;
  membership.settings = encode(settings);
  EXPECT_EQ(membership.settings, std::string("\x03\0\0\0\0\0\0\0\0\x01\x07\0\0\0\x01", 15));
  settings.stream_foreign_keys = true;
  membership.settings = encode(settings);
  EXPECT_EQ(membership.settings, std::string("\x04\0\0\0\0\0\0\0\0\x01\x07\0\0\0\x01\0\x01", 17));
  settings.preferred_leaders = {NodeId{"b"}, NodeId{"a"}};
  membership.settings = encode(settings);
  EXPECT_EQ(membership.settings, std::string("\x05\0\0\0\0\0\0\0\0\x01\x07\0\0\0\x01\0\x01"
                                             "\x02\x01\0\0\0b\x01\0\0\0a",
                                             28));
  const std::string fields = membership.settings.substr(1);
  settings.last_backup = 0x0102;
  membership.settings = encode(settings);
  EXPECT_EQ(membership.settings, "\x06" + fields + std::string("\x02\x01\0\0\0\0\0\0", 8));
  const std::string more_fields = membership.settings.substr(1);
  settings.check_vectors = true;
  membership.settings = encode(settings);
  EXPECT_EQ(membership.settings, "\x07" + more_fields + "\x01");
  membership.settings[0] = 8;
  membership.settings += "more";
  EXPECT_EQ(node::settings_of(membership), settings);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
