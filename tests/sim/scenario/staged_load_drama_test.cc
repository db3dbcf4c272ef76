// Dramas of a file that comes in pieces: whoever dies, and whoever needs an image in the middle,
// the database is the old one or the new one, and the same everywhere.
#include <fmt/format.h>

#include "sim/clients/loader.h"
#include "tests/sim/support/member_drama.h"
#include "wire/staged_file.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class StagedLoadDrama : public MemberDrama {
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

TEST_F(StagedLoadDrama, through_any_node) {
  begin_with_copy();
  for (std::size_t i = 0; i < 3; ++i) {
    load(i);
    EXPECT_EQ(told(), kLoaded);
    EXPECT_EQ(everywhere(), "7");
    ASSERT_TRUE(write(i, 1, 8));
  }
  EXPECT_EQ(violation(), "");
}

// Frames overtake each other here; a piece that came too early would be an entry in vain.
TEST_F(StagedLoadDrama, through_a_follower_each_piece_is_one_entry) {
  begin_with_copy();
  const LogIndex before = core(*world->leader()).last_index();
  load(a_follower());
  EXPECT_EQ(told(), kLoaded);
  EXPECT_EQ(core(*world->leader()).last_index() - before, (copy_.size() + 149) / 150 + 1);
}

// Loose pieces keep its log from being compacted, and stand beside it.
TEST_F(StagedLoadDrama, no_piece_is_loose_while_nobody_knows_a_members_disk) {
  begin_with_copy();
  const std::size_t leader = *world->leader();
  world->crash(a_follower(), {.power = true, .loss = Loss::all}, seconds(100));
  world->run_for(seconds(10));
  load(leader);
  until_ten_pieces();
  const LogIndex pieces = core(leader).commit();
  world->run_for(milliseconds(5));
  world->machine(leader).as_step([](node::Node& node) { node.snapshot(0, [](Result<bool>) {}); });
  ASSERT_TRUE(
      until([&] { return answer_ || world->machine(leader).node().status().durable >= pieces; }));
  EXPECT_FALSE(answer_) << "no durable point has passed a piece";
}

// Its pieces are sent again to the next one, and those that it had committed are there.
TEST_F(StagedLoadDrama, a_leader_dies_at_any_moment) {
  begin_with_copy();
  for (int i = 1; i <= 20; ++i) {
    const std::size_t leader = *world->leader();
    load(a_follower());
    world->run_for(milliseconds(2) * i);
    world->crash(leader, {.power = true, .loss = Loss::all}, milliseconds(100));
    EXPECT_EQ(told(), kLoaded) << i;
    EXPECT_EQ(everywhere(), "7") << i;
    ASSERT_TRUE(write(*world->leader(), 1, 8));
  }
  EXPECT_EQ(violation(), "");
}

// Nobody sends the rest. What came of it is no part of the database, and is dropped by and by.
TEST_F(StagedLoadDrama, the_node_that_takes_it_dies) {
  begin_with_copy();
  const std::size_t taker = a_follower();
  load(taker);
  world->run_for(milliseconds(15));
  world->crash(taker, {.power = true, .loss = Loss::all}, milliseconds(100));
  EXPECT_EQ(everywhere(), "8");
  load(*world->leader());
  EXPECT_EQ(told(), "500 another file is being loaded; try again later\n");
  world->run_for(seconds(60));
  load(*world->leader());
  EXPECT_EQ(told(), kLoaded);
  EXPECT_EQ(everywhere(), "7");
  EXPECT_EQ(violation(), "");
}

TEST_F(StagedLoadDrama, an_image_in_the_middle_has_the_pieces) {
  begin_with_copy();
  const std::size_t behind = a_follower();
  world->network().split(std::uint64_t{1} << behind);
  const std::uint64_t starts = world->machine(behind).starts();
  load(*world->leader());
  until_ten_pieces();
  ASSERT_TRUE(write(*world->leader(), 1, 9)) << "which makes rows of those so far";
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

// No durable point names them: all that is left of them is the log.
TEST_F(StagedLoadDrama, all_nodes_but_the_one_that_takes_it_lose_loose_pieces) {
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

// As a member asks whose log is damaged there. Nobody else writes anything any more.
TEST_F(StagedLoadDrama, an_image_is_to_be_had_of_a_log_that_ends_in_loose_pieces) {
  begin_with_copy();
  const std::size_t leader = *world->leader();
  const std::size_t other = a_follower();
  std::optional<wire::Frame> seen;
  std::optional<LogIndex> offered;
  world->on_frame = [&](std::string_view bytes) {
    auto frame = wire::decode_frame(bytes).value();
    const auto* reply = std::get_if<wire::ImageReply>(&frame.body);
    if (reply != nullptr && reply->kind == wire::ImageReply::Kind::head)
      offered = reply->head.at.index;
    if (frame.from.value == world->machine(other).name()) seen = std::move(frame);
  };
  world->machine(leader).as_step([](node::Node& node) {
    for (std::uint64_t at = 0; at < 3; ++at)
      node.write(wire::encode_staged(wire::StagedPiece{"a", at, 1, "x"}), [](auto&&) {});
  });
  world->run_for(seconds(1));
  const LogIndex last = core(leader).last_index();
  const wire::Frame usual = seen.value();
  for (int i = 0; i < 20 && !offered; ++i) {
    wire::Frame ask = usual;
    ask.body = wire::ImageAsk{.id = 1, .least = last};
    world->machine(leader).as_step(
        [&ask](node::Node& node) { node.receive(wire::encode_frame(ask)); });
    world->run_for(seconds(1));
  }
  world->on_frame = nullptr;
  EXPECT_EQ(offered, last.next());
}

// The last entry is committed, and nobody hears it: sent again without its key, it finds no pieces.
TEST_F(StagedLoadDrama, without_its_key_a_load_would_be_denied) {
  const BugOn bug(Bug::keys_forgotten);
  begin_with_copy();
  const std::size_t leader = *world->leader();
  bool has_come = false;
  world->on_frame = [&has_come](std::string_view bytes) {
    const auto frame = wire::decode_frame(bytes);
    const auto* forward = std::get_if<wire::Forward>(&frame->body);
    if (forward == nullptr) return;
    const auto step = wire::staged_step(wire::decode_command(forward->body).value());
    has_come = std::holds_alternative<wire::StagedFile>(step.value());
  };
  load(a_follower());
  ASSERT_TRUE(until([&] { return has_come; }, seconds(60)));
  world->on_frame = nullptr;
  const LogIndex last_piece = core(leader).last_index();
  ASSERT_TRUE(until([&] { return core(leader).commit() > last_piece; }));
  world->crash(leader, {.power = true, .loss = Loss::all}, milliseconds(100));
  EXPECT_TRUE(told().starts_with("500 cannot load the file: ")) << told();
  EXPECT_EQ(everywhere(), "7");
}

// Seeds 300000039 and 310000132: there is room for two pieces.
TEST_F(StagedLoadDrama, under_back_pressure_is_seldom_refused) {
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
