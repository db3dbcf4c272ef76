// Scenarios in which a load arrives while transactions hold the writer for minutes.
#include <fmt/format.h>

#include "sim/features/loads/loader.h"
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class WaitingLoad : public StreamScenario {
 protected:
  static constexpr char kLoaded[] = R"(200 {"results":[]})";

  // The copy has the rows a and b, in some 150 chunks. The database then loses them.
  void begin_with_copy(std::size_t nodes = 3) {
    Swarm swarm = calm_swarm();
    swarm.nodes = nodes;
    swarm.staged_piece_bytes = 200;
    begin_streams({.idle_timeout = {}}, swarm);
    const auto copied = world->ask(leader_, copy_request());
    ASSERT_TRUE(copied && copied->status == 200);
    copy_ = copied->body;
    ASSERT_EQ(outcome(send(leader_, "DELETE FROM t")), "ok");
  }
  Pending post(std::size_t machine, std::string target, std::string body) {
    Pending reply = std::make_shared<Pending::element_type>();
    world->clients().send(
        machine,
        {.method = "POST", .target = std::move(target), .headers = {}, .body = std::move(body)},
        seconds(1000), [reply](const Exchange& exchange) {
          *reply = fmt::format("{} {}", exchange.response.status, exchange.response.body);
        });
    return reply;
  }
  // Sends a request while a transaction holds the writer for 70 s, and returns the response.
  std::string behind_a_transaction(std::size_t machine, std::string target, std::string body) {
    const node::StreamId holder = open();
    EXPECT_EQ(run(holder, "BEGIN IMMEDIATE"), "ok");
    const Pending reply = post(machine, std::move(target), std::move(body));
    world->run_for(seconds(70));
    EXPECT_EQ(run(holder, "COMMIT"), "ok");
    return wait(reply);
  }
  void until_ten_chunks() {
    const LogIndex wanted = core(leader_).commit() + 10;
    ASSERT_TRUE(until([&] { return core(leader_).commit() >= wanted; }));
  }

  std::string copy_;
};

TEST_F(WaitingLoad, of_a_file_succeeds_on_the_leader) {
  begin_with_copy();
  EXPECT_EQ(behind_a_transaction(leader_, "/db/load", copy_), kLoaded);
  EXPECT_EQ(values(), "a,b");
}

TEST_F(WaitingLoad, of_a_dump_succeeds_through_a_follower_at_any_size) {
  begin_with_copy();
  for (const std::size_t padding : {0U, 20'000U}) {
    const std::string dump = "/*" + std::string(padding, '-') + "*/ INSERT INTO t(v) VALUES('x');";
    const std::string response = behind_a_transaction(follower(), "/db/load", dump);
    EXPECT_TRUE(response.starts_with("200 ") && !response.contains("error")) << response;
  }
  EXPECT_EQ(values(), "x,x");
}

TEST_F(WaitingLoad, by_boot_succeeds) {
  begin_with_copy(1);
  EXPECT_EQ(behind_a_transaction(leader_, "/boot", copy_), "200 ");
  EXPECT_EQ(values(), "a,b");
}

// The leader drops an upload that has had no chunk while the executor was free eight times.
TEST_F(WaitingLoad, is_not_dropped_behind_many_long_transactions) {
  begin_with_copy();
  const Pending reply = post(follower(), "/db/load", copy_);
  until_ten_chunks();
  std::vector<std::pair<node::StreamId, Pending>> holders(12);
  for (auto& [id, begun] : holders) {
    id = open();
    begun = start(id, {"BEGIN IMMEDIATE"});
  }
  for (const auto& [id, begun] : holders) {
    ASSERT_EQ(wait(begun), "ok");
    world->run_for(seconds(11));
    ASSERT_EQ(run(id, "COMMIT"), "ok");
  }
  EXPECT_EQ(wait(reply), kLoaded);
  EXPECT_EQ(values(), "a,b");
}

TEST_F(WaitingLoad, fails_after_a_minute_without_a_leader) {
  begin_with_copy();
  const std::size_t taker = follower();
  const Pending reply = post(taker, "/db/load", copy_);
  until_ten_chunks();
  isolate(taker);
  EXPECT_FALSE(until([&] { return reply->has_value(); }, seconds(59)));
  EXPECT_TRUE(wait(reply).starts_with("503 ")) << wait(reply);
  world->heal();
  EXPECT_EQ(values(), "");
}

TEST_F(WaitingLoad, fails_with_the_bug_load_waits_as_write) {
  const BugOn bug(bug_named("load_waits_as_write"));
  begin_with_copy();
  EXPECT_TRUE(behind_a_transaction(leader_, "/db/load", copy_).starts_with("503 "));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
