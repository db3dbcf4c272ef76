// Scenarios of a file that is uploaded in pieces. Whichever node dies, every replica has the old
// database or the new one, as the client was told.
#include <fmt/format.h>

#include "sim/features/loads/loader.h"
#include "sql/load_errors.h"
#include "tests/sim/support/member_drama.h"
#include "wire/staged_file.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class UploadScenario : public MemberDrama {
 protected:
  // The database with 7 for the key 1, in some 150 pieces; then it is 8.
  void begin_with_copy(Swarm swarm = calm_swarm()) {
    swarm.staged_piece_bytes = 150;
    swarm.node.log_keep_entries = 0;
    begin(swarm, 1);
    ASSERT_TRUE(write(*world->leader(), 1, 7));
    const auto copied = world->ask(*world->leader(), copy_request());
    ASSERT_TRUE(copied && copied->status == 200);
    copy_ = copied->body;
    ASSERT_GT(copy_.size(), 20'000u);
    ASSERT_TRUE(write(*world->leader(), 1, 8));
    world->run_for(seconds(2));  // All have told of their disks.
  }
  void load(std::size_t machine) {
    answer_.reset();
    world->clients().send(machine, load_request(copy_), seconds(100),
                          [this](Exchange exchange) { answer_ = std::move(exchange); });
  }
  void until_ten_pieces() {
    const LogIndex wanted = core(*world->leader()).commit() + 10;
    ASSERT_TRUE(until([&] { return core(*world->leader()).commit() >= wanted; }));
  }
  std::string told() {
    until([this] { return answer_.has_value(); }, seconds(100));
    return answer_ ? fmt::format("{} {}", answer_->response.status, answer_->response.body) : "";
  }
  // At every node, as long as they agree.
  std::string everywhere() {
    if (!converge(*world, seconds(30))) return violation();
    const std::string first = read(0, 1, Level::none);
    for (std::size_t i = 1; i < world->size(); ++i)
      if (read(i, 1, Level::none) != first) return "differs";
    return first;
  }
  std::size_t a_follower() { return (*world->leader() + 1) % 3; }

  std::string copy_;
  std::optional<Exchange> answer_;
};

constexpr char kLoaded[] = R"(200 {"results":[]})";

TEST_F(UploadScenario, through_any_node) {
  begin_with_copy();
  for (std::size_t i = 0; i < 3; ++i) {
    load(i);
    EXPECT_EQ(told(), kLoaded);
    EXPECT_EQ(everywhere(), "7");
    ASSERT_TRUE(write(i, 1, 8));
  }
  EXPECT_EQ(violation(), "");
}

// The next leader has none of the pieces.
TEST_F(UploadScenario, a_leader_dies_at_any_moment) {
  begin_with_copy();
  std::set<bool> outcomes;
  for (int i = 1; i <= 20; ++i) {
    const std::size_t leader = *world->leader();
    load(a_follower());
    world->run_for(milliseconds(20) * i);
    world->crash(leader, {.power = true, .loss = Loss::all}, milliseconds(100));
    const bool is_loaded = told() == kLoaded;
    EXPECT_TRUE(is_loaded || told() == fmt::format("503 {}\n", sql::kUploadLost)) << told();
    EXPECT_EQ(everywhere(), is_loaded ? "7" : "8") << i;
    outcomes.insert(is_loaded);
    ASSERT_TRUE(write(*world->leader(), 1, 8));
  }
  EXPECT_EQ(outcomes.size(), 2U);
  EXPECT_EQ(violation(), "");
}

// Nobody sends the rest. What came of it is no part of the database, and is dropped by and by.
TEST_F(UploadScenario, the_node_that_takes_it_dies) {
  begin_with_copy();
  const std::size_t taker = a_follower();
  load(taker);
  world->run_for(milliseconds(15));
  world->crash(taker, {.power = true, .loss = Loss::all}, milliseconds(100));
  EXPECT_EQ(everywhere(), "8");
  load(*world->leader());
  EXPECT_EQ(told(), kLoaded);
  EXPECT_EQ(everywhere(), "7");
  EXPECT_EQ(violation(), "");
}

TEST_F(UploadScenario, a_follower_may_need_a_snapshot_in_the_middle) {
  begin_with_copy();
  const std::size_t behind = a_follower();
  world->network().split(std::uint64_t{1} << behind);
  const std::uint64_t starts = world->machine(behind).starts();
  load(*world->leader());
  until_ten_pieces();
  ASSERT_TRUE(write(*world->leader(), 1, 9));
  ASSERT_FALSE(answer_) << "it is over: this tests nothing";
  bool is_compacted = false;
  world->machine(*world->leader()).as_step([&is_compacted](node::Node& node) {
    node.snapshot(0, [&is_compacted](const Result<bool>&) { is_compacted = true; });
  });
  until([&is_compacted] { return is_compacted; }, seconds(1));
  ASSERT_FALSE(answer_) << "it is over: this tests nothing";
  world->heal();
  EXPECT_EQ(told(), kLoaded);
  EXPECT_EQ(everywhere(), "7");
  EXPECT_GT(world->machine(behind).starts(), starts) << "no image was needed";
  EXPECT_EQ(violation(), "");
}

TEST_F(UploadScenario, survives_a_restart_of_both_followers) {
  begin_with_copy();
  const std::size_t taker = *world->leader();
  load(taker);
  until_ten_pieces();
  for (std::size_t i = 0; i < 3; ++i)
    world->machine(i).as_step([](node::Node& node) { node.snapshot(0, [](Result<bool>) {}); });
  world->run_for(milliseconds(10));
  ASSERT_FALSE(answer_) << "it is over: this tests nothing";
  for (std::size_t i = 0; i < 3; ++i)
    if (i != taker) world->crash(i, {.power = true, .loss = Loss::all}, milliseconds(100));
  EXPECT_EQ(told(), kLoaded);
  EXPECT_EQ(everywhere(), "7");
  EXPECT_EQ(violation(), "");
}

// Seeds 300000039 and 310000132: there is room for two pieces.
TEST_F(UploadScenario, under_back_pressure_is_seldom_refused) {
  Swarm swarm = calm_swarm();
  swarm.node.pending_bytes_max = 400;
  begin_with_copy(swarm);
  const TimePoint began = world->now();
  load(*world->leader());
  EXPECT_EQ(told(), kLoaded);
  EXPECT_LT((world->now() - began) / milliseconds(1), 1'500);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
