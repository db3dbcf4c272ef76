// Requests to rqlite's endpoints while the leader changes. From cluster version 2 on, each gets its
// ordinary response and takes effect once.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr char kIncrement[] = "UPDATE tally SET n = n + 1 RETURNING n";
constexpr char kReadCounter[] = "SELECT n FROM tally";

std::string counter_is(int value) {
  return R"(200 {"results":[{"columns":["n"],"types":["integer"],"values":[[)" +
         std::to_string(value) + "]]}]}";
}

class ForwardedRequests : public MemberDrama {
 protected:
  using Call = std::shared_ptr<std::optional<Exchange>>;

  void start(wire::VersionRange binary = kThisRelease, bool has_replica = false) {
    Swarm swarm = calm_swarm();
    swarm.learner = has_replica;
    swarm.node.versions = binary;
    begin(swarm, 1);
    leader_ = world->leader().value_or(0);
    follower_ = (leader_ + 1) % 3;
    other_ = (leader_ + 2) % 3;
    const Call created =
        send(leader_, "/db/execute", "CREATE TABLE tally(n INTEGER); INSERT INTO tally VALUES(0)");
    ASSERT_FALSE(response(created).contains("error"));
    ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  }

  Call send(std::size_t machine, std::string target, const std::string& sql,
            api::Headers headers = {}) {
    const Call call = std::make_shared<Call::element_type>();
    world->clients().send(machine,
                          {.method = "POST",
                           .target = std::move(target),
                           .headers = std::move(headers),
                           .body = "[\"" + sql + "\"]"},
                          seconds(60), [call](Exchange exchange) { *call = std::move(exchange); });
    return call;
  }

  // Waits for the response, and returns its status and body.
  std::string response(const Call& call) {
    until([&] { return call->has_value(); }, seconds(60));
    const Exchange exchange = call->value_or(Exchange{});
    if (exchange.fate != Fate::answered) return "no response " + violation();
    return std::to_string(exchange.response.status) + " " + exchange.response.body;
  }

  // The leader commits the request and is killed. The follower hears neither the entry nor the
  // reply from it.
  std::string lose_reply(std::string target, const std::string& sql, api::Headers headers = {}) {
    world->network().set_cut(leader_, follower_, true);
    committed_at_ = core(leader_).last_index().next();
    const Call call = send(follower_, std::move(target), sql, std::move(headers));
    EXPECT_TRUE(until([&] { return world->machine(leader_).node().applied() >= committed_at_; }));
    kill(leader_);
    return response(call);
  }

  void kill(std::size_t machine) { world->crash(machine, {}, std::nullopt); }

  void expect_counter(int value) {
    EXPECT_EQ(response(send(follower_, "/db/query?level=linearizable", kReadCounter)),
              counter_is(value));
    EXPECT_EQ(violation(), "");
  }

  std::size_t leader_ = 0;
  std::size_t follower_ = 0;
  std::size_t other_ = 0;
  LogIndex committed_at_;
};

TEST_F(ForwardedRequests, a_lost_reply_is_rendered_from_the_log_in_the_requested_format) {
  for (const std::string target :
       {"/db/execute?transaction", "/db/request?associative", "/db/execute?blob_array&pretty"}) {
    for (const std::string sql : {"UPDATE tally SET n = n + 1 RETURNING n, x'01ff', 1.5, NULL",
                                  "UPDATE tally SET n = n + 1", "UPDATE missing SET n = 1"}) {
      start();
      const std::string undisturbed = response(send(follower_, target + "&raft_index", sql));
      ASSERT_TRUE(undisturbed.contains("raft_index")) << undisturbed;
      start();
      EXPECT_EQ(lose_reply(target + "&raft_index", sql), undisturbed);
      expect_counter(sql.contains("missing") ? 0 : 1);
    }
  }
}

TEST_F(ForwardedRequests, a_large_result_whose_reply_is_lost_is_reported_as_executed) {
  start();
  const std::string text =
      lose_reply("/db/execute", "UPDATE tally SET n = n + 1 RETURNING zeroblob(100000)");
  EXPECT_TRUE(text.starts_with(R"(200 {"results":[],"error":"the request was executed)")) << text;
  EXPECT_TRUE(text.contains("log entry " + to_string(committed_at_))) << text;
  expect_counter(1);
}

TEST_F(ForwardedRequests, a_known_idempotency_key_gets_the_same_response_if_the_reply_is_lost) {
  const api::Headers key = {{"idempotency-key", "k"}};
  for (const char* second : {kIncrement, "DELETE FROM tally"}) {
    start();
    ASSERT_TRUE(response(send(follower_, "/db/execute", kIncrement, key)).contains("[[1]]"));
    const std::string expected = response(send(follower_, "/db/execute?raft_index", second, key));
    EXPECT_EQ(lose_reply("/db/execute?raft_index", second, key), expected);
    expect_counter(1);
  }
}

TEST_F(ForwardedRequests, a_write_that_only_the_lost_leader_has_logged_is_sent_again) {
  start();
  world->network().set_cut(leader_, follower_, true);
  world->network().set_cut(leader_, other_, true);
  const LogIndex before = core(leader_).last_index();
  const Call call = send(follower_, "/db/execute", kIncrement);
  ASSERT_TRUE(until([&] { return core(leader_).last_index() > before; }));
  EXPECT_EQ(response(call), counter_is(1));
  expect_counter(1);
}

TEST_F(ForwardedRequests, no_request_fails_at_any_moment_of_a_failover) {
  enum class Loss : std::uint8_t { kill, stop, cut, pause };
  constexpr int kRounds = 60;
  for (const Loss loss : {Loss::kill, Loss::stop, Loss::cut, Loss::pause}) {
    start();
    std::vector<Call> calls;
    for (int round = 0; round < kRounds; ++round) {
      const std::size_t machine = round % 2 == 0 ? follower_ : other_;
      for (const char* target : {"/db/execute", "/db/request", "/db/execute?queue&wait"})
        calls.push_back(send(machine, target, kIncrement));
      for (const std::string level : {"weak", "linearizable", "strong"})
        for (const char* path : {"/db/query?level=", "/db/request?level="})
          calls.push_back(send(machine, path + level, kReadCounter));
      // The first rounds are so close that the loss finds requests in every stage.
      world->run_for(round < kRounds / 2 ? microseconds(500) : milliseconds(40));
      if (round != kRounds / 3) continue;
      if (loss == Loss::kill) kill(leader_);
      if (loss == Loss::stop) world->stop(leader_, false, std::nullopt);
      if (loss == Loss::cut) world->network().split(std::uint64_t{1} << leader_);
      if (loss == Loss::pause) world->pause(leader_, seconds(3));
    }
    for (const Call& call : calls) {
      const std::string text = response(call);
      ASSERT_TRUE(text.starts_with("200 ") && !text.contains("error"))
          << "loss " << static_cast<int>(loss) << ": " << text;
    }
    expect_counter(3 * kRounds);
  }
}

TEST_F(ForwardedRequests, a_deposed_leader_sends_its_uncommitted_requests_to_the_next) {
  start();
  world->network().split(std::uint64_t{1} << leader_);
  // More entries than the next leader writes by itself, so that some are not overwritten.
  constexpr int kWrites = 4;
  std::vector<Call> calls;
  for (int i = 0; i < kWrites; ++i) {
    calls.push_back(send(leader_, "/db/execute", kIncrement));
    world->run_for(milliseconds(10));
  }
  calls.push_back(send(leader_, "/db/query?level=strong", kReadCounter));
  calls.push_back(send(leader_, "/db/query?level=linearizable", kReadCounter));
  ASSERT_TRUE(new_leader(leader_));
  world->network().heal(true);
  for (const Call& call : calls) EXPECT_TRUE(response(call).contains("values")) << response(call);
  expect_counter(kWrites);
}

TEST_F(ForwardedRequests, requests_end_after_five_seconds_without_a_leader) {
  start();
  kill(leader_);
  kill(other_);
  const Call sent = send(follower_, "/db/execute", kIncrement);
  const Call read = send(follower_, "/db/query", kReadCounter);
  ASSERT_TRUE(until([&] { return !core(follower_).leader(); }));
  const Call unsent = send(follower_, "/db/execute", kIncrement);
  const Call limited = send(follower_, "/db/execute?timeout=1s", kIncrement);
  world->run_for(milliseconds(1'100));
  EXPECT_TRUE(limited->has_value());
  world->run_for(milliseconds(3'700));
  EXPECT_FALSE(sent->has_value() || unsent->has_value());
  world->run_for(milliseconds(500));
  ASSERT_TRUE(sent->has_value() && unsent->has_value() && read->has_value());
  EXPECT_EQ(response(sent), R"(200 {"results":[],"error":"leadership lost while committing log"})");
  const Call late = send(follower_, "/db/execute", kIncrement);
  world->run_for(milliseconds(20));
  EXPECT_TRUE(late->has_value());
  for (const Call& call : {unsent, limited, read, late})
    EXPECT_EQ(response(call), "503 leader not found\n");
}

TEST_F(ForwardedRequests, at_version_1_a_lost_reply_is_an_unknown_outcome) {
  start(kFirstRelease);
  EXPECT_EQ(lose_reply("/db/execute", kIncrement),
            R"(200 {"results":[],"error":"leadership lost while committing log"})");
  expect_counter(1);
}

TEST_F(ForwardedRequests, a_replica_that_is_cut_off_turns_clients_away_as_a_voter_does) {
  constexpr std::size_t kReplica = 3;
  start(kThisRelease, true);
  const auto probe = [this] {
    return response(send(kReplica, "/db/execute?redirect", kIncrement)).substr(0, 3);
  };
  EXPECT_EQ(probe(), "301");
  world->network().split(std::uint64_t{1} << kReplica);
  const TimePoint began = world->now();
  EXPECT_TRUE(response(send(kReplica, "/db/execute", kIncrement)).contains("leadership lost"));
  EXPECT_LT(world->now() - began, seconds(6));
  EXPECT_EQ(probe(), "500");
  EXPECT_TRUE(response(send(kReplica, "/db/execute", kIncrement)).starts_with("503"));
  EXPECT_EQ(response(send(kReplica, "/db/query?level=none", kReadCounter)), counter_is(0));
  world->network().heal(true);
  world->run_for(seconds(1));
  EXPECT_EQ(response(send(kReplica, "/db/execute", kIncrement)), counter_is(1));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
