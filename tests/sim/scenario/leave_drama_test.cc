// Where the leader has users, nobody is let in but as one who may join.
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class LeaveDrama : public MemberDrama {
 protected:
  // Machine 2 is out, and comes again as that user; judging takes a while, as a hash does.
  void come_again_as(const std::string& user, bool voter) {
    world->on_start = [user, voter](std::size_t machine, node::NodeOptions& options) {
      if (machine == 2) options.voter = voter;
      if (machine == 2) options.join_as = [user] { return Login{user, "secret"}; };
    };
    world->crash(2, {}, milliseconds(10));
    world->run_for(seconds(3));
  }
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.node.judge_join = [this](const Login& login, bool voter,
                                   node::NodeOptions::MayJoin done) {
      const bool may = !is_guarded_ || login.user == "joiner" || (login.user == "reader" && !voter);
      world->queue().at(world->now() + milliseconds(30),
                        [may, done = std::move(done)]() mutable { done(may); });
    };
    begin(swarm, 1);
    hand_over_to(0);
    is_guarded_ = true;
  }
  void throw_out() {
    remove(0, 2, false);
    ASSERT_TRUE(until([&] { return !removals_.empty() && status(2).removed; }));
  }
  bool is_guarded_ = false;
};

TEST_F(LeaveDrama, who_may_not_join_is_told_so) {
  throw_out();
  come_again_as("", true);
  EXPECT_EQ(member(2), nullptr);
  come_again_as("reader", true);
  EXPECT_EQ(member(2), nullptr);
  EXPECT_TRUE(status(2).waits_for.contains("unauthorized")) << status(2).waits_for;
  come_again_as("joiner", true);
  EXPECT_TRUE(is_voter(2)) << violation();
}

TEST_F(LeaveDrama, a_read_replica_does_not_give_itself_a_vote) {
  throw_out();
  come_again_as("reader", false);
  ASSERT_NE(member(2), nullptr) << violation();
  come_again_as("reader", true);
  EXPECT_FALSE(is_voter(2));
  come_again_as("joiner", true);
  EXPECT_TRUE(is_voter(2)) << violation();
}

TEST_F(LeaveDrama, a_member_needs_none_to_move) {
  const std::string before = address(2);
  world->move_machine(2, milliseconds(10));
  EXPECT_TRUE(until([&] { return is_voter(2) && address(2) != before; })) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
