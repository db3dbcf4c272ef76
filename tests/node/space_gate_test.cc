// When a node may overwrite its database. The test plays the other members.
#include "node/snapshot/space_gate.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/bugs.h"
#include "node/snapshot/image_pieces.h"
#include "sql/checksum/wal_format.h"
#include "storage/meta/at_rest.h"
#include "tests/manual_env.h"

namespace lockstep::node {
namespace THIS_FILE {

constexpr std::uint64_t kDatabaseBytes = 1U << 20U;

// Node a has a database at index 10, on a disk with room for one and a half.
class SpaceGateTest : public testing::Test {
 protected:
  SpaceGateTest() {
    disk_.put(sql::kMainName, std::string(kDatabaseBytes, 'o'));
    disk_.put(sql::kWalName, "");
    store_manifest({});
    disk_.set_capacity(kDatabaseBytes * 3 / 2);
    for (const char* id : {"a", "b", "c"}) members_.put({NodeId{id}, std::string(id) + ":1", true});
  }
  void TearDown() override { switch_bug_on(Bug::none); }

  void store_manifest(storage::DurableState state, bool is_migrated = true) {
    state.index = LogIndex{10};
    if (is_migrated) state.page_sum = 1;
    ASSERT_TRUE(storage::replace_manifest(disk_, state));
  }
  static sql::ImageLabel label(std::uint64_t index, std::uint64_t frames = 0) {
    sql::ImageLabel label;
    label.state.index = LogIndex{index};
    label.state.wal_frames = frames;
    label.main_bytes = kDatabaseBytes;
    label.wal_bytes = sql::wal_bytes(frames, sql::kPageBytes);
    return label;
  }
  void offer(const sql::ImageLabel& label) {
    gate_.hold({NodeId{"b"}, ++request_id_, LogIndex{1}, label, members_},
               measure_room(disk_, label, false).value());
  }
  void confirm(const char* from, std::uint64_t index) {
    gate_.on_reply(NodeId{from}, {.id = request_id_,
                                  .kind = wire::ImageReply::Kind::head,
                                  .head = head_of(label(index), members_)});
  }
  // Whether the database is gone after node b has made this offer and node c has confirmed it.
  bool is_given_up_for(const sql::ImageLabel& label) {
    offer(label);
    confirm("c", label.state.index.value);
    return permit_ && reuse_database_file(disk_, *permit_) && !disk_.contents(sql::kMainName);
  }
  [[nodiscard]] bool warns_of(const char* text) const {
    return gate_.shortage().warning.contains(text);
  }

  ManualEnv world_;
  sim::SimDisk& disk_ = world_.disk;
  raft::Membership members_;
  std::uint64_t request_id_ = 0;
  std::optional<ReusePermit> permit_;
  SpaceGate gate_{world_.env,
                  {.self = NodeId{"a"},
                   .obstacle = [] { return std::string(); },
                   .permitted = [this](const ReusePermit& permit) { permit_ = permit; }},
                  [](const NodeId&, const wire::FrameBody&) {}};
};

TEST_F(SpaceGateTest, the_database_becomes_the_staging_file_and_the_manifest_stays) {
  const auto manifest = disk_.contents("manifest");
  EXPECT_TRUE(is_given_up_for(label(10)));
  disk_.lose_power(sim::Loss::all);
  EXPECT_EQ(disk_.contents(sql::kStagedMain), std::string(kDatabaseBytes, 'o'));
  EXPECT_EQ(disk_.contents("manifest"), manifest);
}

TEST_F(SpaceGateTest, only_another_member_with_a_recent_snapshot_confirms) {
  offer(label(20));
  for (const char* from : {"a", "b", "stranger"}) confirm(from, 20);
  confirm("c", 9);
  EXPECT_FALSE(permit_);
  confirm("c", 10);
  EXPECT_TRUE(permit_);
}

TEST_F(SpaceGateTest, a_late_confirmation_only_leads_to_a_new_offer) {
  offer(label(20));
  world_.turns.run_for(seconds(6));
  EXPECT_TRUE(warns_of("start or repair node c")) << gate_.shortage().warning;
  EXPECT_FALSE(gate_.admit(LogIndex{1}));
  confirm("c", 20);
  EXPECT_FALSE(permit_);
  EXPECT_TRUE(gate_.admit(LogIndex{1}));
}

TEST_F(SpaceGateTest, one_other_copy_is_never_enough) {
  members_.members.pop_back();
  offer(label(20));
  world_.turns.run_for(seconds(3));
  EXPECT_FALSE(permit_);
  EXPECT_TRUE(warns_of("2 other nodes must have a copy")) << gate_.shortage().warning;
}

TEST_F(SpaceGateTest, a_permit_is_void_once_the_manifest_has_passed_it) {
  const Status reused = reuse_database_file(disk_, {NodeId{"b"}, LogIndex{10}, LogIndex{9}});
  ASSERT_FALSE(reused);
  EXPECT_EQ(reused.error().code, Errc::refused);
  EXPECT_TRUE(disk_.contents(sql::kMainName));
}

TEST_F(SpaceGateTest, a_snapshot_older_than_the_manifest_is_not_worth_the_database) {
  EXPECT_FALSE(is_given_up_for(label(9)));
  EXPECT_EQ(gate_.admit(LogIndex{1}), LogIndex{10});
  switch_bug_on(bug_named("reuse_for_older_snapshot"));
  EXPECT_TRUE(is_given_up_for(label(9)));
}

TEST_F(SpaceGateTest, the_snapshot_must_fit_with_its_wal_and_the_pages_that_this_adds) {
  EXPECT_FALSE(is_given_up_for(label(20, 50)));
  EXPECT_TRUE(warns_of("does not fit")) << gate_.shortage().warning;
  EXPECT_GT(gate_.shortage().disk_bytes, kDatabaseBytes * 3 / 2);
  switch_bug_on(bug_named("reuse_forgets_wal"));
  EXPECT_TRUE(is_given_up_for(label(20, 50)));
}

TEST_F(SpaceGateTest, the_files_of_an_unfinished_installation_stay) {
  store_manifest({.index = {}, .term = {}, .installing = true});
  disk_.put(sql::kStagedMain, "the database");
  ASSERT_TRUE(release_room(disk_, measure_room(disk_, label(20), false).value()));
  EXPECT_FALSE(is_given_up_for(label(20)));
  EXPECT_EQ(disk_.contents(sql::kStagedMain), "the database");
  switch_bug_on(bug_named("reuse_while_installing"));
  EXPECT_TRUE(is_given_up_for(label(20)));
}

TEST_F(SpaceGateTest, a_database_that_is_not_migrated_stays) {
  store_manifest({}, false);
  EXPECT_FALSE(is_given_up_for(label(20)));
  EXPECT_TRUE(warns_of("migration")) << gate_.shortage().warning;
  switch_bug_on(bug_named("reuse_during_migration"));
  EXPECT_TRUE(is_given_up_for(label(20)));
}

TEST_F(SpaceGateTest, a_database_of_unknown_age_stays) {
  disk_.put("manifest", std::string(8192, 'x'));
  EXPECT_FALSE(is_given_up_for(label(20)));
  EXPECT_TRUE(warns_of("the manifest is damaged")) << gate_.shortage().warning;
}

TEST_F(SpaceGateTest, the_old_wal_goes_if_the_snapshot_needs_its_space) {
  disk_.put(sql::kWalName, std::string(kDatabaseBytes / 2, 'w'));
  ASSERT_TRUE(is_given_up_for(label(20)));
  const SnapshotRoom room = measure_room(disk_, label(20), false).value();
  EXPECT_EQ(room.fit, SnapshotRoom::Fit::beside);
  ASSERT_TRUE(release_room(disk_, room));
  EXPECT_FALSE(disk_.contents(sql::kWalName));
  EXPECT_TRUE(disk_.contents(sql::kStagedMain));
}

TEST_F(SpaceGateTest, the_warning_ends_when_no_snapshot_is_wanted_any_more) {
  offer(label(20, 200));
  EXPECT_TRUE(warns_of("does not fit"));
  world_.turns.run_for(seconds(20));
  EXPECT_EQ(gate_.shortage().warning, "");
  EXPECT_EQ(gate_.shortage().disk_bytes, 0U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
