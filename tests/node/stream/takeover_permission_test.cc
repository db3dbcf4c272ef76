// A user who may not write cannot make a new leader commit, or hold back the writes of others.
#include "node/stream/ticket.h"
#include "tests/node/stream/hrana_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class TakeoverPermission : public HranaScenario {
 protected:
  void begin_transfer() {
    world->machine(leader_).as_step(
        [to = id(a_)](node::Node& node) { node.transfer_leadership(to, [](Status) {}); });
  }
  // The time that the first write takes at the next leader, which is `a_`.
  Duration delay_of_first_write() {
    EXPECT_TRUE(until([&] { return world->leader() == a_; }));
    leader_ = a_;
    const TimePoint elected = world->now();
    EXPECT_EQ(outcome(send(a_, kSmall)), "ok");
    return world->now() - elected;
  }
  // A request with a claim at `b_` has yet to send its first step.
  Duration delay_with_claim(bool may_write) {
    owner_ = b_;
    const node::StreamId stream = open();
    with_streams([&](node::Streams& all) {
      all.begin_request(stream, {.may_write = may_write, .claim = node::Ticket{}});
    });
    begin_transfer();
    return delay_of_first_write();
  }

  // This is below the interval of an owner's reports.
  static constexpr Duration kShort = milliseconds(100);
};

TEST_F(TakeoverPermission, a_new_leader_awaits_the_claim_of_a_user_who_may_write) {
  begin_cluster();
  EXPECT_GT(delay_with_claim(true), kShort);
}

TEST_F(TakeoverPermission, a_new_leader_does_not_await_the_claim_of_a_read_only_user) {
  begin_cluster();
  EXPECT_LT(delay_with_claim(false), kShort);
}

// The write is sent during the election, so its node lists it for the next leader. Without users,
// only a stream's own node can refuse it, and that must be the leader.
TEST_F(TakeoverPermission, a_new_leader_does_not_await_a_write_that_it_has_refused) {
  begin_cluster();
  owner_ = a_;
  may_write_ = false;
  const node::StreamId stream = open();
  begin_transfer();
  ASSERT_TRUE(until([&] { return core(a_).role() == raft::Role::candidate; }));
  const Pending refused = start(stream, {kSmall});
  EXPECT_LT(delay_of_first_write(), kShort);
  EXPECT_TRUE(wait(refused).starts_with("sql: not authorized"));
}

// The first leader allows the write. It commits only with the key, which the next leader stores.
TEST_F(TakeoverPermission, a_new_leader_does_not_commit_a_keyed_write_that_it_would_refuse) {
  begin_cluster();
  owner_ = a_;
  const node::StreamId stream = open();
  std::optional<node::StatementReply> deleted;
  with_streams([&](node::Streams& all) {
    all.begin_request(stream, {.key = {{.key = "k", .digest = 1}}, .may_write = false});
    all.execute(stream, command_of("DELETE FROM t"),
                [&](const node::StatementReply& reply) { deleted = reply; });
  });
  ASSERT_TRUE(until([&] { return deleted.has_value(); }));
  ASSERT_TRUE(deleted->has_value());
  begin_transfer();
  ASSERT_TRUE(until([&] { return world->leader() == a_; }));
  leader_ = a_;
  std::optional<node::RequestEnd> end;
  with_streams([&](node::Streams& all) {
    all.end_request(stream, "response", [&](const node::RequestEnd& got) { end = got; });
  });
  ASSERT_TRUE(until([&] { return end.has_value(); }));
  ASSERT_FALSE(end->has_value());
  EXPECT_TRUE(end->error().text.contains("execute permission")) << end->error().text;
  EXPECT_EQ(values(), "a,b");
  const TimePoint refused = world->now();
  EXPECT_EQ(outcome(send(a_, kSmall)), "ok");
  EXPECT_LT(world->now() - refused, kShort);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
