// The simulator accepts a failure only for as long as the fault that explains it lasts.
#include <cstdint>
#include <string>

#include "sim/clients/final/healed_requests.h"
#include "sim/clients/full_disks.h"
#include "sim/clients/requests.h"
#include "sim/features/archive/archive_damage.h"
#include "sim/features/archive/late_appends.h"
#include "sim/features/changes/change_copy.h"
#include "sim/features/changes/change_oracle.h"
#include "sim/features/changes/gap_causes.h"
#include "sim/features/undo/commit_undo.h"
#include "sim/machine/disk/log_layout.h"
#include "sim/oracles/integrity.h"
#include "sim/oracles/sqlite_file.h"
#include "tests/sim/support/drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Excuses : public Drama {
 protected:
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.asks_for_grounds = true;
    begin(swarm, 1);
  }
  // The world does not learn of this damage, just as if the node had caused it.
  void break_manifest() {
    world->crash(2, {}, std::nullopt);
    for (const std::uint64_t offset : {24, 4096 + 24})
      world->machine(2).disk().flip_bit("manifest", offset, 0);
  }
  void fail_start() { world->reopened(world->machine(2), fail(Errc::io, "bad descriptor")); }
};

TEST(DiskDamage, it_lasts_until_it_is_overwritten_and_synced) {
  SimDisk disk(Rng(1));
  const auto overwrite = [&disk](std::uint64_t offset, bool syncs) {
    const auto file = disk.open("f", env::OpenMode::create).value();
    return file->write(offset, "abcd") && (!syncs || file->sync());
  };
  ASSERT_TRUE(overwrite(0, true) && disk.sync_dir());
  disk.flip_bit("f", 1, 0);
  ASSERT_TRUE(overwrite(2, true));
  EXPECT_EQ(disk.wrong_bytes().size(), 1u);
  ASSERT_TRUE(overwrite(0, false));
  EXPECT_TRUE(disk.wrong_bytes().empty());
  EXPECT_TRUE(disk.has_damage());
  disk.lose_power(Loss::all);
  EXPECT_EQ(disk.wrong_bytes().size(), 1u);
  ASSERT_TRUE(overwrite(0, true));
  EXPECT_FALSE(disk.has_damage());
}

TEST_F(Excuses, damage_that_was_repaired_explains_no_second_repair) {
  break_manifest();
  world->expect_difference(2);
  world->start_machine(2);
  EXPECT_TRUE(world->damage(2).any_file);
  ASSERT_TRUE(converge(*world, seconds(60))) << violation();
  ASSERT_EQ(world->repairs(), 1u);
  EXPECT_FALSE(world->damage(2).any_file) << "the power-loss checks must resume";
  break_manifest();
  world->start_machine(2);
  EXPECT_TRUE(violation().starts_with("repair started without a fault")) << violation();
}

TEST_F(Excuses, an_io_error_at_a_start_needs_a_fault_during_that_start) {
  world->crash(2, {}, std::nullopt);
  world->fail_folder(2, Refusal::list);
  world->start_machine(2);
  EXPECT_FALSE(world->machine(2).running());
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  fail_start();
  EXPECT_EQ(violation(), "node failed to start: n3: bad descriptor");
}

TEST_F(Excuses, a_full_disk_explains_only_requests_that_began_before_the_quota_had_recovered) {
  EXPECT_FALSE(may_have_met_full_disk(*world, TimePoint{}));
  world->set_full(2, true);
  world->run_for(seconds(10));
  EXPECT_TRUE(may_have_met_full_disk(*world, world->now()));
  world->set_full(2, false);
  world->run_for(seconds(6));
  const TimePoint early = world->now();
  EXPECT_TRUE(may_have_met_full_disk(*world, early));
  world->run_for(seconds(2));
  EXPECT_FALSE(may_have_met_full_disk(*world, world->now()));
  EXPECT_TRUE(may_have_met_full_disk(*world, early));
  world->pause(1, seconds(1));
  EXPECT_FALSE(may_have_met_full_disk(*world, world->now())) << "a later delay must not revive it";
}

TEST_F(Excuses, a_pause_prolongs_the_effect_of_a_full_disk) {
  world->set_full(2, true);
  world->pause(2, seconds(20));
  world->set_full(2, false);
  world->run_for(seconds(26));
  EXPECT_TRUE(may_have_met_full_disk(*world, world->now()));
  world->run_for(seconds(2));
  EXPECT_FALSE(may_have_met_full_disk(*world, world->now()));
}

TEST(DamagedArchive, an_object_explains_nothing_after_a_later_base_or_in_another_history) {
  const std::string cluster(32, 'a');
  const std::string history = cluster + "-00000001";
  ArchiveDamage damage;
  damage.add(to_string(node::ObjectName{history, node::ObjectKind::log, {5}, {9}, 0, {1000}, 7}));
  EXPECT_TRUE(damage.touches(history, LogIndex{1}));
  EXPECT_TRUE(damage.touches(cluster, LogIndex{8}));
  EXPECT_FALSE(damage.touches(history, LogIndex{10}));
  EXPECT_FALSE(damage.touches(history, LogIndex{1}, LogIndex{4}));
  EXPECT_FALSE(damage.touches(cluster + "-00000002", LogIndex{1}));
  EXPECT_FALSE(damage.has_mark());
  damage.add(".last-cluster");
  EXPECT_TRUE(damage.has_mark());
  damage.replaced(".last-cluster");
  EXPECT_FALSE(damage.has_mark());
}

class DelayedAppends : public Excuses {
 protected:
  // Holds the leader's messages to a follower for `delay`, commits a write right after the first
  // of them was sent, and stops when they have arrived.
  void commit_while_delayed(Duration delay) {
    late = &world->part<LateAppends>();
    const std::size_t leader = *world->leader();
    follower = (leader + 1) % 3;
    const TimePoint until = world->now() + delay;
    world->network().clog(leader, follower, until);
    world->run_for(world->swarm().node.raft.heartbeat_interval + milliseconds(5));
    before = world->machine(leader).node().core().commit();
    ASSERT_TRUE(write(leader, 1, 1));
    world->run_for(until - world->now() + milliseconds(10));
  }
  [[nodiscard]] Duration timeout() const { return world->swarm().node.raft.election_timeout; }
  [[nodiscard]] WallTime ago(Duration age) {
    return {world->machine(follower).clock().wall().unix_ms - (age / milliseconds(1))};
  }

  const LateAppends* late = nullptr;
  std::size_t follower = 0;
  LogIndex before;
};

TEST_F(DelayedAppends, explain_a_bound_only_for_their_receiver_and_later_entries) {
  commit_while_delayed(5 * timeout());
  EXPECT_TRUE(late->explain(before.next(), ago(4 * timeout()), follower));
  EXPECT_TRUE(late->explain(before.next(), ago(4 * timeout())));
  EXPECT_FALSE(late->explain(before.next(), ago(4 * timeout()), (follower + 1) % 3));
  EXPECT_FALSE(late->explain(before, ago(4 * timeout()), follower));
  EXPECT_FALSE(late->explain(before.next(), ago(2 * timeout()), follower))
      << "a node must allow for a delay of three election timeouts";
}

TEST_F(DelayedAppends, explain_nothing_within_three_election_timeouts) {
  commit_while_delayed(2 * timeout());
  EXPECT_FALSE(late->explain(before.next(), ago(4 * timeout())));
}

class MisplacedBatch : public Excuses {
 protected:
  // Stops n3, whose log ends with batch n + 2, and writes copies of n over n - 1 and n + 1. A
  // snapshot covers all four batches.
  void damage_log(bool damages_original, bool damages_end_mark) {
    for (int value = 1; value <= 6; ++value) {
      ASSERT_TRUE(write(*world->leader(), 1, value));
      world->run_for(milliseconds(200));
    }
    world->machine(2).as_step([](node::Node& node) { node.snapshot(0, [](Result<bool>) {}); });
    world->run_for(seconds(1));
    world->crash(2, {}, std::nullopt);
    world->expect_difference(2);
    SimDisk& disk = world->machine(2).disk();
    const std::vector<StoredBatch> log = stored_batches(disk);
    ASSERT_GE(log.size(), 4u);
    const auto from_end = [&log](std::size_t back) { return log[log.size() - 1 - back].offset; };
    const std::string& file = log.back().file;
    ASSERT_TRUE(disk.misplace(file, from_end(2), from_end(1)));
    ASSERT_TRUE(disk.misplace(file, from_end(2), from_end(3)));
    if (damages_original) disk.flip_bit(file, from_end(2) + 10, 0);
    const std::uint64_t end_mark = from_end(0) + storage::batch_bytes(log.back().header);
    if (damages_end_mark) disk.flip_bit(file, end_mark + 10, 0);
  }
  std::string violation_of_refusal() {
    world->reopened(world->machine(2), fail(Errc::corrupt, "refused"));
    return violation();
  }
};

TEST_F(MisplacedBatch, that_hides_the_end_of_the_log_lets_the_node_refuse_to_start) {
  damage_log(true, true);
  world->start_machine(2);
  EXPECT_EQ(violation(), "");
  EXPECT_TRUE(world->machine(2).disk().names().empty()) << "the disk must be replaced";
  EXPECT_TRUE(converge(*world, seconds(60))) << violation();
}

TEST_F(MisplacedBatch, also_hides_the_end_of_the_log_if_its_original_is_unreadable) {
  damage_log(false, true);
  SimDisk& disk = world->machine(2).disk();
  const std::vector<StoredBatch> log = stored_batches(disk);
  const StoredBatch& original = log[log.size() - 3];
  disk.spoil(original.file, original.offset);
  world->start_machine(2);
  EXPECT_EQ(violation(), "");
  EXPECT_TRUE(world->machine(2).disk().names().empty()) << "the disk must be replaced";
  EXPECT_TRUE(converge(*world, seconds(60))) << violation();
}

TEST_F(MisplacedBatch, explains_no_refusal_while_the_end_mark_is_intact) {
  damage_log(true, false);
  EXPECT_EQ(violation_of_refusal(), "node failed to start: n3: refused");
}

TEST_F(MisplacedBatch, explains_no_refusal_while_its_original_is_intact) {
  damage_log(false, true);
  EXPECT_EQ(violation_of_refusal(), "node failed to start: n3: refused");
}

// Boost.JSON 1.81 reads the first of these neighbouring doubles as the second.
TEST_F(Excuses, the_feed_oracle_tells_reals_apart_that_differ_in_the_last_bit) {
  const auto event = [](const std::string& real) {
    return R"({"op":"INSERT","table":"t","new_row_id":1,"after":{"v":)" + real + "}}";
  };
  const std::string real = "3697.7706298828125";
  const std::string next = "3697.770629882813";
  SqliteFile file;
  ASSERT_TRUE(file.run("CREATE TABLE t(v)"));
  ChangeCopy right(file.bytes());
  ChangeCopy wrong(file.bytes());
  ASSERT_EQ(right.apply(event(real)) + wrong.apply(event(next)), "");
  ASSERT_TRUE(file.run("INSERT INTO t VALUES(30292137 / 8192.0)"));
  EXPECT_EQ(right.difference_from(file.bytes()), "");
  EXPECT_NE(wrong.difference_from(file.bytes()), "");

  ChangeOracle oracle(world->violations(), Swarm::Changes{}.retention_bytes, {});
  const auto read_feed = [&](const std::string& value) {
    oracle.read(
        world->now(), 0,
        R"({"index":1,"events":[)" + event(value) + "]}\n" + R"({"index":1,"events":[]})" + "\n");
    return violation();
  };
  EXPECT_EQ(read_feed(real), "");
  EXPECT_TRUE(read_feed(next).contains("unlike in an earlier read")) << violation();
}

TEST_F(Excuses, the_undo_drill_reports_a_write_that_fails) {
  ASSERT_TRUE(insist_at_leader(
      *world, http_request("POST", "/db/execute", R"j(["CREATE TABLE undo0_audit(v)"])j")));
  const LogIndex index{world->raft_oracle().committed().size()};
  const auto backup = insist_at_leader(*world, http_request("GET", "/db/backup"));
  run_commit_undo(*world, LogImage(*world, backup.value().body, index), [] {});
  EXPECT_TRUE(violation().starts_with("healthy request failed")) << violation();
}

TEST_F(Excuses, a_final_check_reports_a_preparation_that_keeps_failing) {
  EXPECT_FALSE(
      insist_at_leader(*world, http_request("POST", "/db/execute", R"(["DELETE FROM absent"])")));
  EXPECT_TRUE(violation().contains("no such table: absent")) << violation();
}

TEST(FeedGaps, a_full_disk_explains_only_what_its_commits_could_drop) {
  GapCauses causes(Swarm::Changes{}.retention_bytes);
  causes.proposed(9, false);
  EXPECT_FALSE(causes.note_removal(5));
  causes.proposed(10, true);
  causes.proposed(20, false);
  EXPECT_TRUE(causes.note_removal(5));
  EXPECT_FALSE(causes.note_removal(10));
  EXPECT_TRUE(causes.explains_incomplete(10, "not captured for lack of disk space"));
  EXPECT_FALSE(causes.explains_incomplete(20, "not captured for lack of disk space"));
}

TEST_F(Excuses, a_small_retention_explains_a_gap_only_once_the_log_has_reached_it) {
  const auto objection_after = [](int bytes) {
    SqliteFile file;
    EXPECT_TRUE(
        file.run("PRAGMA writable_schema=ON; CREATE TABLE sqlite_lockstep_changes AS "
                 "SELECT 1 AS id, x'00' AS events, " +
                 std::to_string(bytes) + " AS position"));
    GapCauses causes(4'000);
    causes.proposed(9, false);
    EXPECT_TRUE(causes.note_removal(0));
    return causes.objection_at(9, [&file] { return file.bytes(); });
  };
  EXPECT_EQ(objection_after(4'000), "");
  EXPECT_NE(objection_after(2'000), "");
}

TEST_F(Excuses, the_integrity_check_accepts_an_ignored_constraint_but_no_wrong_index) {
  SqliteFile file;
  ASSERT_TRUE(
      file.run("CREATE TABLE t(a CHECK(a > 1), b); CREATE INDEX i ON t(a);"
               "PRAGMA ignore_check_constraints=ON; INSERT INTO t VALUES(1, 2)"));
  EXPECT_EQ(integrity_error(file.bytes()), "");
  ASSERT_TRUE(
      file.run("PRAGMA writable_schema=ON;"
               "UPDATE sqlite_schema SET sql = 'CREATE INDEX i ON t(b)' WHERE name = 'i'"));
  EXPECT_EQ(integrity_error(file.bytes()), "row 1 missing from index i");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
