// How many round trips between nodes a request costs without faults, in a simulated cluster of
// three voters and a read replica whose links all have the same delay.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr Duration kRoundTrip = milliseconds(100);
// Disks, workers and the client's own link take less than this.
constexpr Duration kLocalWork = milliseconds(35);
constexpr std::string_view kRead = "SELECT v FROM kv WHERE k = 1";
constexpr std::string_view kWrite = "UPDATE kv SET v = v + 1 WHERE k = 1";

api::Request sql_request(std::string target, std::string_view sql) {
  return {.method = "POST",
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = "[\"" + std::string(sql) + "\"]"};
}

api::Request hrana_request(std::string_view sql, api::Headers headers = {}) {
  return {.method = "POST",
          .target = "/v3/pipeline",
          .headers = std::move(headers),
          .body = R"({"requests":[{"type":"execute","stmt":{"sql":")" + std::string(sql) +
                  R"("}},{"type":"close"}]})"};
}

// What happens directly before the measured requests.
enum class Before : std::uint8_t { nothing, own_write, write_at_leader };

struct Context {
  LogIndex written;  // The leader's commit index.
  ClusterId cluster;
  std::string key;  // Unique to this request.
};

struct Row {
  std::string_view name;
  std::array<std::int64_t, 3> round_trips;  // At the leader, a follower and the replica.
  api::Request (*request)(const Context&);
  Before before = Before::nothing;
  int clients = 1;  // They begin a tenth of a round trip apart, and the slowest counts.
};

api::Request linearizable_read(const Context&) {
  return sql_request("/db/query?level=linearizable", kRead);
}

api::Request hrana_read(const Context&) {
  return hrana_request(kRead);
}

api::Request min_index_read(const Context& context) {
  return sql_request("/db/query?level=none&min_index=" + to_string(context.written), kRead);
}

api::Request plain_write(const Context&) {
  return sql_request("/db/execute", kWrite);
}

api::Request hrana_write(const Context&) {
  return hrana_request(kWrite);
}

api::Request keyed_hrana_write(const Context& context) {
  return hrana_request(kWrite, {{"idempotency-key", context.key}});
}

api::Request session_read(const Context& context) {
  return hrana_request(kRead, {{"x-lockstep-read-level", "session"},
                               {"x-lockstep-position",
                                to_string(context.cluster) + "." + to_string(context.written)}});
}

constexpr auto kRows = std::to_array<Row>({
    {"linearizable_read", {1, 1, 2}, linearizable_read},
    {"linearizable_read_among_8", {1, 1, 2}, linearizable_read, Before::nothing, 8},
    {"linearizable_read_after_a_write", {1, 1, 2}, linearizable_read, Before::write_at_leader},
    {"hrana_read_among_8", {1, 1, 2}, hrana_read, Before::nothing, 8},
    {"min_index_read_after_own_write", {0, 0, 0}, min_index_read, Before::own_write},
    {"min_index_read_after_a_write", {0, 1, 1}, min_index_read, Before::write_at_leader},
    {"write", {1, 2, 2}, plain_write},
    {"hrana_write", {1, 2, 2}, hrana_write},
    {"keyed_hrana_write", {1, 2, 2}, keyed_hrana_write},
    {"keyed_hrana_write_among_8", {1, 2, 2}, keyed_hrana_write, Before::nothing, 8},
    {"session_read_after_own_write", {0, 0, 0}, session_read, Before::own_write},
    {"session_read_after_a_write", {0, 1, 1}, session_read, Before::write_at_leader},
});

class RoundTrips : public MemberDrama, public testing::WithParamInterface<Row> {
 protected:
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    swarm.learner = true;
    swarm.asks_for_grounds = true;
    swarm.network.in_order = true;
    swarm.disk_speed.sync_max = milliseconds(1);
    // A request that waits for a heartbeat, or for a follower to gather entries, takes too long.
    swarm.node.raft.heartbeat_interval = seconds(1);
    swarm.node.raft.election_timeout = seconds(4);
    swarm.node.apply_gather = seconds(1);
    begin(swarm, 1);
    leader_ = world->leader().value();
    ASSERT_TRUE(write(leader_, 1, 0));
    world->network().set_round_trip(kRoundTrip);
    world->run_for(seconds(2));
  }

  Duration measure(const Row& row, std::size_t machine) {
    if (row.before != Before::nothing) {
      const bool is_own = row.before == Before::own_write;
      EXPECT_TRUE(write(is_own ? machine : leader_, 1, ++sent_));
    }
    const auto times = std::make_shared<std::vector<Duration>>();
    for (int i = 0; i < row.clients; ++i) {
      const Context context{.written = core(leader_).commit(),
                            .cluster = status(leader_).cluster,
                            .key = "key-" + std::to_string(++sent_)};
      world->clients().send(machine, row.request(context), seconds(5),
                            [this, times, began = world->now()](const Exchange& exchange) {
                              const api::Response& response = exchange.response;
                              EXPECT_EQ(exchange.fate, Fate::answered);
                              EXPECT_EQ(response.status, 200U) << response.body;
                              EXPECT_FALSE(response.body.contains("\"error\"")) << response.body;
                              times->push_back(world->now() - began);
                            });
      world->run_for(kRoundTrip / 10);
    }
    EXPECT_TRUE(until([&] { return std::ssize(*times) == row.clients; })) << violation();
    return times->empty() ? Duration::max() : std::ranges::max(*times);
  }

  std::size_t leader_ = 0;
  std::int64_t sent_ = 0;
};

TEST_P(RoundTrips, are_as_in_the_table) {
  const Row& row = GetParam();
  const std::array<std::size_t, 3> machines{leader_, (leader_ + 1) % 3, 3};
  for (std::size_t place = 0; place < machines.size(); ++place) {
    for (int repeat = 0; repeat < 3; ++repeat) {
      const Duration took = measure(row, machines[place]);
      EXPECT_EQ(took / kRoundTrip, row.round_trips[place]) << "column " << place;
      EXPECT_LT(took % kRoundTrip, kLocalWork) << "column " << place;
      world->run_for(3 * kRoundTrip);
    }
  }
  EXPECT_EQ(violation(), "");
}

INSTANTIATE_TEST_SUITE_P(WithoutFaults, RoundTrips, testing::ValuesIn(kRows),
                         [](const auto& tested) { return std::string(tested.param.name); });

TEST_F(RoundTrips, a_write_costs_no_message_about_its_commit_while_nothing_reads) {
  constexpr int kWrites = 10;
  int notices = 0;
  world->on_frame.listen([&notices](std::string_view bytes) {
    const wire::Frame frame = wire::decode_frame(bytes).value();
    const auto* message = std::get_if<raft::Message>(&frame.body);
    const auto* append = message != nullptr ? std::get_if<raft::Append>(&message->body) : nullptr;
    if (std::holds_alternative<wire::CommitAsk>(frame.body) ||
        (append != nullptr && append->count == 0))
      ++notices;
  });
  const TimePoint began = world->now();
  for (int i = 0; i < kWrites; ++i) EXPECT_TRUE(write((leader_ + 1) % 3, 1, i));
  world->on_frame.listen(nullptr);
  const auto heartbeats = 3 * ((world->now() - began) / seconds(1) + 1);
  EXPECT_LE(notices, heartbeats);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
