// Concurrent transactions that change the same rows: who waits, and who keeps the writer.
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Contention : public StreamScenario {
 protected:
  void begin_concurrent() {
    begin_streams();
    set_concurrent();
    ASSERT_EQ(outcome(send(leader_,
                           "WITH RECURSIVE c(k) AS (SELECT 3 UNION ALL SELECT k+1 FROM c LIMIT 20) "
                           "INSERT INTO t SELECT k, '' FROM c")),
              "ok");
  }
  static std::string append(int key, const std::string& mark = "x") {
    return "UPDATE t SET v=v||'" + mark + "' WHERE k=" + std::to_string(key) + " RETURNING v";
  }
  // All rows have the same text, because it finds its row through the table `chosen`.
  static constexpr const char* kAppendToChosen =
      "UPDATE t SET v=v||'x' WHERE k=(SELECT k FROM chosen) RETURNING v";
  void choose(int key) {
    ASSERT_EQ(outcome(send(leader_, "CREATE TABLE IF NOT EXISTS chosen(one PRIMARY KEY, k)")),
              "ok");
    ASSERT_EQ(outcome(send(leader_, "REPLACE INTO chosen VALUES(1," + std::to_string(key) + ")")),
              "ok");
  }
  void conflict_on(int key) {
    choose(key);
    const auto id = open();
    ASSERT_TRUE(run_all(id, {"BEGIN", kAppendToChosen}).starts_with("ok"));
    ASSERT_EQ(outcome(send(leader_, "UPDATE t SET v=v||'y'")), "ok");
    ASSERT_EQ(run(id, "COMMIT"), "conflict");
  }
  bool keeps_writer(int key) {
    choose(key);
    const auto id = open();
    EXPECT_TRUE(run_all(id, {"BEGIN", kAppendToChosen}).starts_with("ok"));
    const Reply plain = send(leader_, kSmall);
    world->run_for(milliseconds(500));
    const bool has_waited = !plain->has_value();
    EXPECT_EQ(run(id, "COMMIT"), "ok");
    EXPECT_EQ(outcome(plain), "ok");
    return has_waited;
  }
};

TEST_F(Contention, the_writers_of_one_row_take_turns_and_delay_no_other_row) {
  begin_concurrent();
  const auto first = open();
  const auto second = open();
  ASSERT_EQ(run_all(first, {"BEGIN", append(1, "1")}), "ok | a1");
  const Pending waiting = start(second, {"BEGIN", append(1, "2")});
  world->run_for(milliseconds(20));
  const Pending last = start(open(), {append(1, "3")});
  EXPECT_EQ(run(open(), append(2)), "bx");
  EXPECT_FALSE(waiting->has_value() || last->has_value());
  EXPECT_EQ(run(first, "COMMIT"), "ok");
  EXPECT_EQ(wait(waiting), "ok | a12");
  EXPECT_FALSE(last->has_value());
  EXPECT_EQ(run(second, "COMMIT"), "ok");
  EXPECT_EQ(wait(last), "a123");
}

TEST_F(Contention, a_step_waits_for_a_row_only_until_its_holder_is_idle_or_for_a_second) {
  begin_concurrent();
  const auto idle = open();
  ASSERT_EQ(run_all(idle, {"BEGIN", append(1)}), "ok | ax");
  const Pending soon = start(open(), {append(1, "y")});
  world->run_for(milliseconds(400));
  EXPECT_EQ(*soon, "ay");
  EXPECT_EQ(run(idle, "COMMIT"), "conflict");

  const auto busy = open();
  ASSERT_EQ(run_all(busy, {"BEGIN", append(2)}), "ok | bx");
  const TimePoint began = world->now();
  const Pending late = start(open(), {append(2, "y")});
  while (!late->has_value() && run(busy, "SELECT 1") == "1") world->run_for(milliseconds(100));
  EXPECT_EQ(wait(late), "by");
  EXPECT_GE(world->now() - began, seconds(1));
  EXPECT_LE(world->now() - began, milliseconds(1300));
}

TEST_F(Contention, two_transactions_that_wait_for_each_other_go_on_at_once) {
  begin_concurrent();
  const auto first = open();
  const auto second = open();
  const auto blind = [](int key) { return "UPDATE t SET v=v||'x' WHERE k=" + std::to_string(key); };
  ASSERT_EQ(run_all(first, {"BEGIN", blind(1)}), "ok | ok");
  ASSERT_EQ(run_all(second, {"BEGIN", blind(2)}), "ok | ok");
  const Pending one = start(first, {blind(2), "COMMIT"});
  const Pending other = start(second, {blind(1), "COMMIT"});
  world->run_for(milliseconds(200));
  EXPECT_EQ(*one, "ok | ok");
  EXPECT_EQ(*other, "ok | ok");
  EXPECT_EQ(run(open(), "SELECT v FROM t WHERE k<3"), "axx,bxx");
}

TEST_F(Contention, a_step_that_waits_for_a_row_survives_a_failover) {
  begin_concurrent();
  owner_ = follower();
  const auto first = open();
  ASSERT_EQ(run_all(first, {"BEGIN", append(1, "1")}), "ok | a1");
  const Pending waiting = start(open(), {append(1, "2")});
  world->run_for(milliseconds(50));
  ASSERT_FALSE(waiting->has_value());
  isolate(leader_);
  const std::string committed = run(first, "COMMIT");
  EXPECT_EQ(wait(waiting), committed == "ok" ? "a12" : "a2");
}

TEST_F(Contention, conflicts_on_one_row_make_only_its_transactions_keep_the_writer) {
  begin_concurrent();
  for (int round = 0; round < 3; ++round) conflict_on(1);
  EXPECT_TRUE(keeps_writer(1));
  EXPECT_FALSE(keeps_writer(2));
}

TEST_F(Contention, conflicts_on_eight_rows_make_the_text_hot) {
  begin_concurrent();
  for (int key = 1; key <= 7; ++key) conflict_on(key);
  EXPECT_FALSE(status_of(leader_).conflicts.front().keeps_writer);
  conflict_on(8);
  EXPECT_TRUE(keeps_writer(20));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
