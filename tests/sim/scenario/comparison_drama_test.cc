// Dramas of replicas that differ: one follower, the leader, and as many that nobody can tell who is
// right.
#include "base/bugs.h"
#include "sql/database.h"
#include "sql/local_writer.h"
#include "tests/sim/support/storage_drama.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::int64_t kRight = 500;

class ComparisonDrama : public StorageDrama {
 protected:
  void TearDown() override { switch_bug_on(Bug::none); }

  // All have applied the write of kRight to key 1; this machine takes it for another one. It is off
  // when this ends.
  void differ(std::size_t number) {
    ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(10)));
    snapshot_everywhere();
    ASSERT_TRUE(write(*world->leader(), 1, kRight));
    ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(10)));
    Machine& machine = world->machine(number);
    const LogIndex last = machine.node().applied();
    const Term term = *machine.node().core().term_at(last);
    ASSERT_EQ(machine.node().status().durable.next(), last);
    world->expect_difference(number);
    world->crash(number, {}, std::nullopt);
    replace_entry(number, {last, term});
  }
  // The database of a machine that is off gets another write in place of the entry after its
  // snapshot.
  void replace_entry(std::size_t number, raft::Position entry) {
    wire::CommandWriter writer(wire::CommandKind::execute, false, false, {});
    writer.statement("INSERT OR REPLACE INTO kv(k, v) VALUES(1, 666)");
    auto database = sql::Database::open(world->machine(number).disk(), {.seed = 7});
    ASSERT_TRUE(database) << database.error().text;
    ASSERT_TRUE(sql::LocalWriter(**database, entry.term).write(writer.take()));
    ASSERT_EQ((*database)->status().applied, entry.index);
    ASSERT_TRUE((*database)->durable_point());
  }
  // Stops the cluster after two writes. The `odd` machines cannot apply the second one.
  void stop_before_misfit(const std::vector<std::size_t>& odd) {
    ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(10)));
    snapshot_everywhere();
    const std::size_t leader = *world->leader();
    const raft::Position first{core(leader).last_index().next(), core(leader).term()};
    ASSERT_TRUE(write(leader, 1, kRight));
    ASSERT_TRUE(write(leader, 2, kRight));
    ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(10)));
    for (std::size_t i = 0; i < world->size(); ++i) world->crash(i, {}, std::nullopt);
    for (const std::size_t each : odd) {
      world->expect_difference(each);
      replace_entry(each, first);
    }
  }
  bool is_stuck(std::size_t number) {
    return runs(number) && status(number).out_of_service.contains("cannot be applied");
  }
  [[nodiscard]] bool repaired(std::uint64_t times) {
    return world->run_until([&] { return world->repairs() == times && world->converged(); },
                            seconds(60));
  }
  void expect_equal() {
    world->run_for(seconds(6));
    const auto hash = world->machine(0).node().newest_hash();
    for (std::size_t i = 0; i < world->size(); ++i) {
      const node::NodeStatus status = world->machine(i).node().status();
      EXPECT_EQ(status.comparison.newest, hash) << i;
      EXPECT_EQ(status.comparison.result, "equal") << i;
      EXPECT_EQ(status.out_of_service, "") << i;
      EXPECT_TRUE(status.ready) << i;
      EXPECT_EQ(read(i, 1, check::Level::none), std::to_string(kRight)) << i;
    }
    EXPECT_EQ(violation(), "");
  }
  void lead(std::size_t number) {
    const auto leads = [&] { return world->leader() == number; };
    for (int tries = 0; tries < 5 && !leads(); ++tries) {
      world->machine(*world->leader()).as_step([&](node::Node& node) {
        node.transfer_leadership(NodeId{world->machine(number).name()}, [](Status) {});
      });
      world->run_until(leads, milliseconds(1'500));
    }
    ASSERT_TRUE(leads());
  }
};

TEST_F(ComparisonDrama, replicas_that_are_equal_say_so) {
  begin(3);
  write_many(*world->leader(), 20);
  ASSERT_TRUE(write(*world->leader(), 1, kRight));
  ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(10)));
  expect_equal();
  EXPECT_EQ(world->repairs(), 0u);
  EXPECT_GT(world->hash_oracle().compared(), 20u);
}

// Not even if the leader brings them: the others are asked, and say that all is well.
TEST_F(ComparisonDrama, votes_from_a_single_mouth_condemn_nobody) {
  begin(3);
  ASSERT_TRUE(write(*world->leader(), 1, kRight));
  ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(10)));
  const std::size_t victim = follower();
  const auto names = [&](std::size_t i) { return NodeId{world->machine(i).name()}; };
  const auto bring_votes = [&](const NodeId& from, const std::string& address) {
    const auto point = world->machine(victim).node().newest_hash();
    wire::HashAsk ask{.round = 77, .points = {}, .judged = point.index, .votes = {}};
    for (std::size_t i = 0; i < 3; ++i) ask.votes.emplace_back(names(i), point.hash + 1);
    world->machine(victim).receive(
        wire::encode_frame({.from = from,
                            .to = names(victim),
                            .body = ask,
                            .reply_to = address,
                            .cluster = world->machine(victim).node().status().cluster}));
    world->run_for(seconds(5));
    return !world->machine(victim).running() ||
           !world->machine(victim).node().status().out_of_service.empty();
  };
  EXPECT_FALSE(bring_votes(NodeId{"n9"}, "n9:4002"));
  const std::size_t leader = *world->leader();
  EXPECT_FALSE(bring_votes(names(leader), world->machine(leader).raft_address()));
  EXPECT_EQ(world->repairs(), 0u);
}

// One node diverges -> says that it is damaged -> takes an image -> is equal again.
TEST_F(ComparisonDrama, follower_that_differs_takes_an_image) {
  begin(3);
  const std::size_t odd = follower();
  differ(odd);
  world->start_machine(odd);
  EXPECT_EQ(read(odd, 1, check::Level::none), "666") << "until it was compared";
  std::string said;
  world->run_until(
      [&] {
        if (!world->machine(odd).running()) return true;
        said = world->machine(odd).node().status().out_of_service;
        return !said.empty();
      },
      seconds(20));
  EXPECT_NE(said.find("differs from the majority's"), std::string::npos) << said;
  ASSERT_TRUE(repaired(1)) << violation() << world->progress_text();
  expect_equal();
}

// What it knows of itself outlives it: killed while it has no image yet, it does not serve again.
TEST_F(ComparisonDrama, damaged_replica_stays_so_when_it_is_killed) {
  begin(3);
  const std::size_t odd = follower();
  differ(odd);
  world->start_machine(odd);
  ASSERT_TRUE(world->run_until([&] { return world->machine(odd).repairing(); }, seconds(20)));
  world->crash(odd, {.power = true, .loss = Loss::all}, std::nullopt);
  world->network().split(std::uint64_t{1} << odd);
  world->start_machine(odd);
  EXPECT_TRUE(world->machine(odd).repairing());
  EXPECT_FALSE(world->machine(odd).running());
  world->network().heal(false);
  ASSERT_TRUE(world->run_until([&] { return world->machine(odd).running(); }, seconds(60)));
  ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(30)));
  expect_equal();
}

// The leader is a replica like any other: it resigns, and it is the one that takes an image.
TEST_F(ComparisonDrama, leader_that_differs_is_the_one_that_is_repaired) {
  for (const bool believed : {false, true}) {
    switch_bug_on(believed ? bug_named("leader_is_right") : Bug::none);
    begin(3);
    const std::size_t odd = follower();
    differ(odd);
    world->start_machine(odd);
    ASSERT_TRUE(world->run_until([&] { return world->converged(); }, seconds(10)));
    lead(odd);
    if (believed) {
      // The others take its value over.
      for (std::size_t i = 0; i < world->size(); ++i) world->expect_difference(i);
      world->run_until([&] { return world->repairs() >= 2; }, seconds(60));
      EXPECT_GE(world->repairs(), 2u);
      continue;
    }
    ASSERT_TRUE(repaired(1)) << violation() << world->progress_text();
    EXPECT_NE(world->leader(), odd);
    expect_equal();
    EXPECT_EQ(world->repairs(), 1u);
  }
}

// Two differ and the third is away: nobody can tell who is right, so both stop; when the third is
// back, it decides.
TEST_F(ComparisonDrama, without_a_majority_all_stop_until_there_is_one) {
  begin(3);
  const std::size_t odd = follower();
  differ(odd);
  const std::size_t leader = *world->leader();
  const std::size_t away = 3 - odd - leader;
  world->crash(away, {}, std::nullopt);
  world->start_machine(odd);
  const auto said = [&](std::size_t i) {
    return world->machine(i).running() ? world->machine(i).node().status().out_of_service : "";
  };
  ASSERT_TRUE(
      world->run_until([&] { return !said(odd).empty() && !said(leader).empty(); }, seconds(30)));
  EXPECT_NE(said(leader).find("no hash has a majority"), std::string::npos) << said(leader);
  for (const std::size_t i : {odd, leader}) {
    EXPECT_FALSE(world->machine(i).node().status().ready);
    EXPECT_EQ(read(i, 1, check::Level::none), "");
    EXPECT_FALSE(write(i, 2, 1));
  }
  world->run_for(seconds(10));
  EXPECT_EQ(world->repairs(), 0u) << "nobody knows who needs one";
  EXPECT_FALSE(said(odd).empty() || said(leader).empty());
  world->start_machine(away);
  ASSERT_TRUE(repaired(1)) << violation() << world->progress_text();
  expect_equal();
}

// A cluster of two has no majority but both.
TEST_F(ComparisonDrama, two_that_differ_stop_for_good) {
  begin(2);
  const std::size_t odd = follower();
  differ(odd);
  world->start_machine(odd);
  world->run_for(seconds(30));
  for (const std::size_t i : {0, 1}) {
    EXPECT_NE(world->machine(i).node().status().out_of_service, "") << i;
    EXPECT_EQ(read(i, 1, check::Level::none), "") << i;
  }
  EXPECT_EQ(world->repairs(), 0u);
  EXPECT_EQ(violation(), "");
}

TEST_F(ComparisonDrama, replica_that_cannot_apply_an_entry_repairs_only_from_a_majority) {
  begin(3);
  stop_before_misfit({0});
  world->start_machine(0);
  world->start_machine(1);
  ASSERT_TRUE(until([&] { return is_stuck(0); })) << world->progress_text() << violation();
  world->run_for(seconds(20));
  EXPECT_TRUE(is_stuck(0));
  EXPECT_EQ(world->repairs(), 0u) << "one of three voters has applied the entry";
  EXPECT_EQ(read(0, 1, check::Level::none), "");
  EXPECT_FALSE(status(0).ready);
  world->start_machine(2);
  ASSERT_TRUE(repaired(1)) << violation() << world->progress_text();
  expect_equal();
  EXPECT_EQ(read(0, 2, check::Level::none), std::to_string(kRight));
}

TEST_F(ComparisonDrama, entry_that_no_replica_can_apply_condemns_none) {
  begin(3);
  stop_before_misfit({0, 1, 2});
  for (std::size_t i = 0; i < 3; ++i) world->start_machine(i);
  world->run_for(seconds(20));
  EXPECT_EQ(violation(), "");
  EXPECT_EQ(world->repairs(), 0u);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(is_stuck(i)) << i;
    world->crash(i, {}, std::nullopt);
    EXPECT_TRUE(sql::Database::open(world->machine(i).disk(), {.seed = 7})) << i;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
