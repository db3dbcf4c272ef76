// Dramas of queued writes: leaders and nodes die while batches are on their way. What was waited
// for is there, nothing is there twice, and what nobody waited for survives all but the death of
// its own process.
#include <fmt/format.h>

#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class QueueDrama : public MemberDrama {
 protected:
  std::optional<api::Response> send(std::size_t machine, std::string method, std::string target,
                                    std::string body = {}) {
    return world->ask(machine,
                      {.method = std::move(method),
                       .target = std::move(target),
                       .headers = {},
                       .body = std::move(body)},
                      seconds(20));
  }
  // Row `tag` into table `queued`; true if it was acknowledged.
  bool queue(std::size_t machine, int tag, const std::string& parameters = "") {
    const auto answer = send(machine, "POST", "/db/execute?queue" + parameters,
                             fmt::format(R"j([["INSERT INTO queued(tag) VALUES(?)", {}]])j", tag));
    return answer && answer->status == 200;
  }
  // "1,2,2": the tags, ascending, as the leader has them.
  std::string tags() {
    std::string all;
    const auto answer =
        send(*world->leader(), "POST", "/db/query?level=strong",
             R"j(["SELECT group_concat(tag) FROM (SELECT tag FROM queued ORDER BY tag)"])j");
    if (!answer) return "no answer";
    const Answer read = read_answer({.fate = Fate::answered, .response = *answer});
    return read.results.at(0).rows.at(0).at(0).value_or("");
  }
  std::size_t a_follower() { return (*world->leader() + 1) % 3; }
};

TEST_F(QueueDrama, through_any_node_and_with_one_that_fails) {
  begin(3);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(queue(i, static_cast<int>(i)));
    const auto bad = send(i, "POST", "/db/execute?queue",
                          R"j(["BEGIN", "INSERT INTO queued(tag) VALUES(99)", "nonsense"])j");
    ASSERT_TRUE(bad);
    EXPECT_TRUE(queue(i, static_cast<int>(i) + 10, "&wait"));
    const auto state = send(i, "GET", "/db/queue");
    ASSERT_TRUE(state);
    EXPECT_NE(state->body.find(R"("failed":1,)"), std::string::npos) << state->body;
  }
  EXPECT_EQ(tags(), "0,1,2,10,11,12");
  EXPECT_EQ(violation(), "");
}

// The leader has committed the batch and dies before it says so: its sender asks the next one.
// Whenever it dies, the row is there once.
TEST_F(QueueDrama, a_leader_dies_at_any_moment_of_a_batch) {
  begin(3);
  std::string expected;
  for (int i = 1; i <= 20; ++i) {
    const std::size_t leader = *world->leader();
    const std::size_t asked = a_follower();
    ASSERT_TRUE(queue(asked, 100 + i));
    world->run_for(milliseconds(48) + microseconds(300) * i);
    world->crash(leader, {.power = true, .loss = Loss::all}, milliseconds(100));
    ASSERT_TRUE(queue(asked, 200 + i, "&noleader&wait&timeout=20s")) << i;
    ASSERT_TRUE(converge(*world, seconds(30))) << violation();
    expected += (i > 1 ? "," : "") + std::to_string(100 + i);
  }
  for (int i = 1; i <= 20; ++i) expected += "," + std::to_string(200 + i);
  EXPECT_EQ(tags(), expected);
  EXPECT_EQ(violation(), "");
}

// Nobody leads for a while. What was taken waits, and is written when somebody does.
TEST_F(QueueDrama, what_was_taken_waits_for_a_leader) {
  begin(3);
  const std::size_t alone = a_follower();
  world->network().split(std::uint64_t{1} << alone);
  for (int i = 1; i <= 5; ++i) EXPECT_TRUE(queue(alone, i, "&noleader"));
  world->run_for(seconds(5));
  EXPECT_EQ(tags(), "");
  world->heal();
  EXPECT_TRUE(queue(alone, 6, "&noleader&wait"));
  EXPECT_EQ(tags(), "1,2,3,4,5,6");
  EXPECT_EQ(violation(), "");
}

// The process lives on when its node is opened again with an image.
TEST_F(QueueDrama, an_image_costs_no_queued_write) {
  Swarm swarm = calm_swarm();
  swarm.node.log_keep_entries = 0;
  begin(swarm, 1);
  const std::size_t behind = a_follower();
  world->network().split(std::uint64_t{1} << behind);
  for (int i = 1; i <= 5; ++i) EXPECT_TRUE(queue(behind, i, "&noleader"));
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(write(*world->leader(), 1, i));
  for (const std::size_t i : {(behind + 1) % 3, (behind + 2) % 3})
    ASSERT_TRUE(send(i, "POST", "/snapshot?trailing_logs=1"));
  const std::uint64_t starts = world->machine(behind).starts();
  world->heal();
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  ASSERT_GT(world->machine(behind).starts(), starts) << "no image was needed: this tested nothing";
  EXPECT_TRUE(queue(behind, 6, "&wait"));
  EXPECT_EQ(tags(), "1,2,3,4,5,6");
  EXPECT_EQ(violation(), "");
}

// With the bug a batch that is sent again is another one: the same story doubles a row.
TEST_F(QueueDrama, without_its_key_a_batch_would_happen_twice) {
  const BugOn bug(bug_named("keys_forgotten"));
  begin(3);
  bool doubled = false;
  for (int i = 1; i <= 30 && !doubled; ++i) {
    const std::size_t leader = *world->leader();
    const std::size_t asked = a_follower();
    ASSERT_TRUE(queue(asked, i));
    world->run_for(milliseconds(48) + microseconds(300) * i);
    world->crash(leader, {.power = true, .loss = Loss::all}, milliseconds(100));
    ASSERT_TRUE(queue(asked, 100 + i, "&noleader&wait&timeout=20s")) << i;
    ASSERT_TRUE(converge(*world, seconds(30))) << violation();
    doubled = ("," + tags() + ",").find(fmt::format(",{0},{0},", i)) != std::string::npos;
  }
  EXPECT_TRUE(doubled);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
