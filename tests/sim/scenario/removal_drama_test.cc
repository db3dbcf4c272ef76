// Dramas of removals: who was removed counts for nobody any more, though his id is another one's
// now; and no removal takes the majority away.
#include <algorithm>

#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class RemovalDrama : public MemberDrama {
 protected:
  // n3 is removed, and a new machine joins under its id; n2 is down when that one and n1
  // acknowledge more. Then those are down, n2 is back, and so is the old machine. True: somebody
  // leads.
  bool old_machine_makes_a_leader() {
    begin(3);
    hand_over_to(0);
    world->keep_disk(2);
    remove(0, 2, false);
    EXPECT_TRUE(until([&] { return removals_.size() == 1 && removals_[0]; }));
    world->lose_disk(2, milliseconds(50), false);
    EXPECT_TRUE(until([&] { return runs(2) && status(2).ready && is_voter(2); }, seconds(20)));
    EXPECT_TRUE(converge(*world, seconds(5)));
    world->crash(1, {}, std::nullopt);
    for (std::int64_t value = 1; value <= 20; ++value) EXPECT_TRUE(write(0, 1, value));
    world->crash(0, {}, std::nullopt);
    world->roll_back_disk(2, milliseconds(50));
    world->start_machine(1);
    return until([&] { return world->leader().has_value(); }, seconds(30)) || !violation().empty();
  }
  bool late_join_brings_it_back(std::size_t believer);
  // Of four voters one is down. Two of the others are removed at once, while a third change is
  // under way, so that both have to wait. True: somebody leads afterwards.
  bool survives_two_removals_at_once() {
    begin(5);
    hand_over_to(0);
    remove(0, 4, false);
    EXPECT_TRUE(until([&] { return removals_.size() == 1 && removals_[0]; }));
    removals_.clear();
    world->crash(3, {}, std::nullopt);
    let_arrive();
    raft::Member changed = *core(0).membership().find(id(1));
    changed.api_addr += "/";
    world->machine(0).as_step([changed](node::Node& node) {
      node.change_membership(changed.id, changed, [](Status) {});
    });
    remove(0, 1, false);
    remove(0, 2, false);
    EXPECT_TRUE(until([&] { return removals_.size() == 2; }, seconds(20)));
    world->run_for(seconds(10));
    return world->leader().has_value();
  }
};

TEST_F(RemovalDrama, removed_machine_never_counts_for_the_one_that_has_its_id) {
  EXPECT_FALSE(old_machine_makes_a_leader()) << violation();
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return world->leader() == 0 || world->leader() == 1; }));
  EXPECT_TRUE(until([&] { return read(1, 1, Level::linearizable) == "20"; }));
  // It is told what to do, and is no voter for as long as that is not done.
  ASSERT_TRUE(until([&] {
    return status(2).waits_for.contains("its data directory dates from before that");
  })) << status(2).waits_for;
  EXPECT_FALSE(status(2).ready);
  EXPECT_EQ(violation(), "");
}

TEST_F(RemovalDrama, bug_former_member_believed_loses_what_was_acknowledged) {
  const BugOn bug(bug_named("former_member_believed"));
  EXPECT_TRUE(old_machine_makes_a_leader());
}

TEST_F(RemovalDrama, removals_that_waited_are_judged_again) {
  EXPECT_TRUE(survives_two_removals_at_once()) << world->progress_text();
  EXPECT_EQ(std::count_if(removals_.begin(), removals_.end(),
                          [](const Status& each) { return each.has_value(); }),
            1)
      << "three voters and one that is down can spare one";
}

TEST_F(RemovalDrama, bug_removal_not_judged_again_leaves_no_leader) {
  const BugOn bug(bug_named("removal_not_judged_again"));
  EXPECT_FALSE(survives_two_removals_at_once());
}

// One voter is down, and the leader is started again as a read replica.
TEST_F(RemovalDrama, leader_that_is_to_be_a_replica_keeps_its_vote_while_it_is_needed) {
  begin(3);
  hand_over_to(0);
  world->crash(2, {}, std::nullopt);
  world->on_start = [](std::size_t machine, node::NodeOptions& options) {
    if (machine != 0) return;
    options.voter = false;
    options.join = {"n2:4002"};
  };
  world->crash(0, {}, milliseconds(50));
  ASSERT_TRUE(until([&] { return world->leader().has_value(); }, seconds(20)));
  hand_over_to(0);
  world->run_for(seconds(10));
  ASSERT_TRUE(world->leader().has_value()) << world->progress_text();
  EXPECT_TRUE(is_voter(0));
  EXPECT_TRUE(status(0).waits_for.contains("demotion to read replica")) << status(0).waits_for;
  world->start_machine(2);
  ASSERT_TRUE(until([&] { return world->leader() && !is_voter(0); }, seconds(20)))
      << world->progress_text();
}

// Who remembers the newer place would heed nobody in an older one (seed 30002005).
TEST_F(RemovalDrama, place_under_an_id_is_never_older_than_the_one_before) {
  begin(3);
  hand_over_to(0);
  raft::Position before = core(0).membership().find(id(2))->since;
  for (int times = 0; times < 2; ++times) {
    world->change_member(2, Membership::none);
    ASSERT_TRUE(until([&] { return core(0).membership().find(id(2)) == nullptr; }));
    world->change_member(2, Membership::learner);
    ASSERT_TRUE(until([&] { return core(0).membership().find(id(2)) != nullptr; }));
    const raft::Position since = core(0).membership().find(id(2))->since;
    EXPECT_GT(since.index, before.index);
    before = since;
  }
  // Started again, it asks to be let in, as everybody does.
  world->crash(2, {}, milliseconds(10));
  EXPECT_TRUE(until([&] { return is_voter(2) && status(2).ready; }, seconds(20)))
      << world->progress_text();
  EXPECT_EQ(violation(), "");
}

// The leader is asked twice to add n3. The first time it has to wait for another change, and so
// long that the second one is done before.
TEST_F(RemovalDrama, place_that_had_to_wait_takes_nobody_elses) {
  begin(3);
  hand_over_to(0);
  world->change_member(2, Membership::none);
  ASSERT_TRUE(until([&] { return core(0).membership().find(id(2)) == nullptr; }));
  const auto add = [&](raft::Member member) {
    world->machine(0).as_step(
        [member](node::Node& node) { node.change_membership(member.id, member, [](Status) {}); });
  };
  raft::Member moved = *core(0).membership().find(id(1));
  moved.api_addr += "/";
  const raft::Member added{.id = id(2), .address = "n3:4002", .voter = false};
  add(moved);
  add(added);
  ASSERT_TRUE(until([&] { return core(0).membership_index() <= core(0).commit(); }));
  ASSERT_TRUE(write(0, 1, 1));
  add(added);
  ASSERT_NE(core(0).membership().find(id(2)), nullptr) << "the first one was not overtaken";
  world->run_for(seconds(5));
  EXPECT_EQ(violation(), "");
}

// A removed node is started to join again. Its place is made, and before it hears of that, a word
// of the leader arrives that was meant for the place before.
TEST_F(RemovalDrama, late_word_to_the_old_place_keeps_nobody_out_of_the_new_one) {
  begin(3);
  hand_over_to(0);
  const raft::Member before = *core(0).membership().find(id(2));
  world->crash(2, {}, std::nullopt);
  world->change_member(2, Membership::none);
  ASSERT_TRUE(until([&] { return core(0).membership().find(id(2)) == nullptr; }));
  world->run_for(seconds(1));
  world->start_machine(2);
  const raft::Position end{core(2).last_index(), *core(2).term_at(core(2).last_index())};
  ASSERT_TRUE(until([&] { return core(0).membership().find(id(2)) != nullptr; }));
  world->network().set_cut(0, 2, true);
  const wire::Frame late{.from = id(0),
                         .to = id(2),
                         .body = raft::Message{.from = id(0),
                                               .to = id(2),
                                               .term = core(0).term(),
                                               .body = raft::Append{.prev = end}},
                         .reply_to = world->machine(0).raft_address(),
                         .cluster = status(0).cluster,
                         .since = core(0).membership().find(id(0))->since,
                         .to_since = before.since};
  for (int times = 0; times < 10; ++times) {
    world->machine(2).receive(wire::encode_frame(late));
    world->run_for(milliseconds(50));
  }
  world->network().set_cut(0, 2, false);
  EXPECT_TRUE(until([&] { return is_voter(2) && status(2).ready; }, seconds(20)))
      << world->progress_text();
}

// All were started with -join just now. One is elected, and removed before it has looked at itself.
TEST_F(RemovalDrama, who_leads_and_is_removed_soon_after_its_start_stays_removed) {
  begin(3);
  world->on_start = [](std::size_t, node::NodeOptions& options) {
    options.join = {"n1:4002", "n2:4002", "n3:4002"};
  };
  for (std::size_t machine = 0; machine < 3; ++machine) world->crash(machine, {}, milliseconds(50));
  ASSERT_TRUE(until([&] { return world->leader().has_value(); })) << world->progress_text();
  const std::size_t leader = *world->leader();
  remove(leader, leader, false);
  ASSERT_TRUE(until([&] { return !removals_.empty(); }));
  ASSERT_TRUE(removals_[0]) << removals_[0].error().text;
  EXPECT_TRUE(until([&] { return status(leader).removed; })) << status(leader).waits_for;
  world->run_for(seconds(10));
  EXPECT_EQ(member(leader), nullptr) << "it let itself in again";
  EXPECT_EQ(violation(), "");
}

// Where frames get lost, a new node may ask again before it hears of its place, and be given
// another.
TEST_F(RemovalDrama, who_was_let_in_twice_asks_on) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.learner = true;
    swarm.network.loss_per_10k = 2'000;
    swarm.network.double_per_10k = 2'000;
    swarm.network.delay_max = milliseconds(20);
    world.emplace(seed, swarm);
    world->start();
    ASSERT_TRUE(converge(*world, seconds(60))) << violation() << status(3).waits_for;
  }
}

// All that a new node asked for arrives once more at `believer`, who leads by then, after it was
// let in and removed. True: it is a member.
bool RemovalDrama::late_join_brings_it_back(std::size_t believer) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 4;
  world.emplace(1, swarm);
  for (const std::size_t i : {0u, 1u, 2u}) world->start_machine(i);
  EXPECT_TRUE(until([&] { return is_voter(0) && is_voter(1) && is_voter(2); }));
  EXPECT_TRUE(set_up(*world, seconds(10))) << violation();
  hand_over_to(0);
  std::vector<std::string> asked;
  world->on_frame.listen([&](std::string_view bytes) {
    auto frame = wire::decode_frame(bytes);
    const auto* ask = frame ? std::get_if<wire::JoinAsk>(&frame->body) : nullptr;
    if (ask == nullptr || !ask->fresh) return;
    frame->to = {};
    asked.push_back(wire::encode_frame(*frame));
  });
  world->start_machine(3);
  EXPECT_TRUE(until([&] { return is_voter(3) && status(3).ready; }));
  remove(0, 3, false);
  EXPECT_TRUE(until([&] { return status(3).removed; }));
  hand_over_to(believer);
  EXPECT_FALSE(asked.empty());
  for (const std::string& each : asked) world->machine(believer).receive(each);
  world->run_for(seconds(5));
  return member(3) != nullptr;
}

TEST_F(RemovalDrama, what_was_asked_before_a_removal_comes_too_late) {
  for (const std::size_t believer : {0u, 1u}) {
    SCOPED_TRACE(believer);
    EXPECT_FALSE(late_join_brings_it_back(believer));
    EXPECT_TRUE(status(3).removed);
  }
}

TEST_F(RemovalDrama, bug_late_join_believed_lets_it_in) {
  const BugOn bug(bug_named("late_join_believed"));
  EXPECT_TRUE(late_join_brings_it_back(1));
}

// A node that joins may vote once it holds what was committed when it was let in. If that was told
// several times, because the network lost it, the last time counts: made a voter before, it would
// be asked for a vote that it may not give yet by a leader that has to be elected to send it the
// rest.
TEST_F(RemovalDrama, node_is_made_a_voter_only_when_it_may_vote) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 2;
  swarm.node.raft.message_bytes_max = 200;
  world.emplace(1, swarm);
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return world->leader().has_value(); }));
  ASSERT_TRUE(set_up(*world, seconds(5)));
  world->start_machine(1);
  ASSERT_TRUE(until([&] { return core(0).membership().members.size() == 2; }));
  // Let in, and not told so: nothing reaches it, while more is committed.
  world->network().set_cut(0, 1, true);
  for (std::int64_t value = 1; value <= 50; ++value) ASSERT_TRUE(write(0, 1, value));
  const LogIndex told = core(0).commit();
  const auto held = [&] { return core(1).durable_index(); };
  world->network().set_cut(0, 1, false);
  ASSERT_TRUE(until([&] { return held() > LogIndex{20}; }));
  world->network().set_cut(0, 1, true);
  world->run_for(milliseconds(200));
  ASSERT_LT(held(), told);
  // Alone the first one still is a quorum.
  world->crash(0, {.power = true, .loss = Loss::all}, milliseconds(1));
  ASSERT_TRUE(until([&] { return world->leader() == 0; })) << world->progress_text();
  EXPECT_EQ(read(0, 1, Level::linearizable), "50");
  world->network().heal(false);
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  EXPECT_EQ(core(1).membership().voter_count(), 2u);
}

// The round that would have proved who leads waited for the one that is down. Without him nobody
// else answers, and nothing would ever end it: no linearizable read, and no question of who is a
// member.
TEST_F(RemovalDrama, read_that_waited_for_a_removed_voter_is_answered) {
  begin(2);
  hand_over_to(0);
  ASSERT_TRUE(write(0, 1, 7));
  world->crash(1, {}, std::nullopt);
  std::optional<Exchange> read_before;
  const Task task{.act = Act::read, .level = Level::linearizable, .key = 1, .machine = 0};
  world->clients().send(0, make_request(task, 3, seconds(5), false), seconds(5),
                        [&](Exchange exchange) { read_before = std::move(exchange); });
  let_arrive();
  ASSERT_FALSE(read_before);
  remove(0, 1, true);
  ASSERT_TRUE(until([&] { return removals_.size() == 1 && removals_[0]; }));
  EXPECT_TRUE(until([&] { return read_before.has_value(); }, seconds(1)));
  EXPECT_EQ(read(0, 1, Level::linearizable), "7");
  world->start_machine(1);
  EXPECT_TRUE(converge(*world, seconds(20))) << status(1).waits_for;
}

// Seed 130010921: while a place waits for its turn, a newer one is given and taken away again.
TEST_F(RemovalDrama, a_place_that_has_waited_does_not_follow_a_newer_one_that_is_gone) {
  begin(3);
  std::vector<bool> done;
  const auto change = [&](const std::string& id, bool adds) {
    std::optional<raft::Member> member;
    if (adds) member = raft::Member{.id = {id}, .address = id + ":4002"};
    world->machine(*world->leader()).as_step([&](node::Node& node) {
      node.change_membership({id}, member,
                             [&](Status status) { done.push_back(status.has_value()); });
    });
  };
  change("first", true);
  change("x", true);
  ASSERT_TRUE(write(*world->leader(), 1, 1));
  change("x", true);
  ASSERT_TRUE(until([&] { return done.size() == 2; }));
  change("x", false);
  until([&] { return done.size() == 4; });
  EXPECT_EQ(done, (std::vector{true, true, true, false}));
  EXPECT_EQ(violation(), "");
}

// While n3 is down, it is removed and added again, and both of its peers move. Their messages are
// meant for the new member, but they are n3's only source of the new addresses.
// Found by seed 920001034.
TEST_F(RemovalDrama, member_that_was_added_again_learns_where_its_peers_have_moved) {
  begin(3);
  hand_over_to(0);
  world->crash(2, {}, std::nullopt);
  world->change_member(2, Membership::none);
  ASSERT_TRUE(until([&] { return core(0).membership().find(id(2)) == nullptr; }));
  world->change_member(2, Membership::learner);
  ASSERT_TRUE(until([&] { return core(0).membership().find(id(2)) != nullptr; }));
  // No list names n3, because a join request would also tell it the sender's address.
  world->on_start = [](std::size_t, node::NodeOptions& options) {
    options.join = {"n1:4002", "n2:4002"};
  };
  for (const std::size_t peer : {std::size_t{1}, std::size_t{0}}) {
    world->move_machine(peer, milliseconds(50));
    const auto is_recorded = [&] {
      const auto leader = world->leader();
      return leader && core(*leader).membership_index() <= core(*leader).commit() &&
             core(*leader).membership().find(id(peer))->address ==
                 world->machine(peer).raft_address();
    };
    ASSERT_TRUE(until(is_recorded, seconds(30))) << world->progress_text();
  }
  world->start_machine(2);
  EXPECT_TRUE(until([&] { return is_voter(2) && status(2).ready; }, seconds(30)))
      << world->progress_text();
  EXPECT_EQ(violation(), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
