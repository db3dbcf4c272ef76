// Scenarios in which reads overlap without a gap while writes never stop.
#include "node/snapshot/wal_drain.h"

#include <algorithm>
#include <set>

#include "sql/result_stream.h"
#include "tests/manual_env.h"
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::uint64_t kWalLimit = 2u << 20;
constexpr Duration kReadTime = milliseconds(200);
constexpr char kShortQuery[] = "SELECT count(*) FROM t";
// It takes too many steps for the short pool.
constexpr char kLongQuery[] =
    "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c LIMIT 1000) "
    "SELECT count(*) FROM t, c";

// Makes a query stop for a while at its first row, where it holds its snapshot.
class SlowConsumer final : public sql::ResultStream {
 public:
  explicit SlowConsumer(Duration time) : time_(time) {}
  void begin() override { has_paused_ = false; }
  bool take(const sql::CommandResult& part, bool /*goes_on*/, bool /*may_send*/) override {
    for (const sql::StatementResult& each : part.statements)
      if (const auto* failure = std::get_if<sql::SqlError>(&each.outcome)) error = failure->text;
    if (!std::exchange(has_paused_, true)) sql::pause_lane(time_);
    return true;
  }
  void end() override {}

  std::string error;

 private:
  const Duration time_;
  bool has_paused_ = false;
};

class OverlappingReads : public StreamScenario {
 protected:
  void begin_cluster(const node::StreamOptions& streams = {}) {
    Swarm swarm = calm_swarm();
    swarm.node.wal_bytes_max = kWalLimit;
    swarm.node.checkpoint_wal_bytes = 128u << 10;
    swarm.node.database.part_bytes = 1;
    swarm.lanes.pauses_per_1k = 1;  // Only then can a job pause.
    swarm.lanes.read_lanes = 3;
    swarm.lanes.long_read_lanes = 5;
    begin_streams(streams, swarm);
  }
  void later(Duration pause, std::function<void()> task) {
    if (!is_stopping_) world->queue().after(pause, std::move(task));
  }

  void keep_writing(int bytes, Duration pause) {
    const std::string sql = "REPLACE INTO big VALUES(1, randomblob(" + std::to_string(bytes) + "))";
    wire::CommandWriter writer(wire::CommandKind::execute, false, false, {});
    writer.statement(sql);
    const auto done = [=, this, began = world->now()](const Result<node::Answer>& answer) {
      if (!answer) errors_.insert("write: " + answer.error().text);
      slowest_write_ = std::max(slowest_write_, world->now() - began);
      written_ += static_cast<std::uint64_t>(bytes);
      later(pause, [=, this] { keep_writing(bytes, pause); });
    };
    world->machine(leader_).as_step(
        [done, command = writer.take()](node::Node& node) { node.write(command, done); });
  }

  void keep_querying(std::size_t machine, const char* sql, Duration time) {
    wire::CommandWriter writer(wire::CommandKind::query, false, false, {});
    writer.statement(sql);
    const auto consumer = std::make_shared<SlowConsumer>(time);
    const auto done = [=, this, began = world->now()](const Result<node::Answer>& answer) {
      if (!answer || !consumer->error.empty())
        errors_.insert("read: " + (answer ? consumer->error : answer.error().text));
      longest_delay_[sql] = std::max(longest_delay_[sql], world->now() - began - time);
      later({}, [=, this] { keep_querying(machine, sql, time); });
    };
    world->machine(machine).as_step([=, command = writer.take()](node::Node& node) {
      node.read(node::ReadLevel::none, command, seconds(5), done, {.stream = consumer});
    });
  }

  // Each step waits for the reply to the one before it.
  void keep_transacting(node::StreamId id, Duration time) {
    then(start(id, {"BEGIN", kShortQuery}), "ok | 2", time, [=, this] {
      then(start(id, {kLongQuery, "COMMIT"}), "2000 | ok", {},
           [=, this] { keep_transacting(id, time); });
    });
  }
  void then(const Pending& reply, const std::string& expected, Duration pause,
            const std::function<void()>& next) {
    if (!*reply) return later(milliseconds(1), [=, this] { then(reply, expected, pause, next); });
    if (**reply != expected) errors_.insert("transaction: " + **reply);
    later(pause, next);
  }

  // Starts `count` readers, spread evenly over the time of one read.
  void stagger(int count, Duration time, const std::function<void()>& start_reader) {
    for (int i = 0; i < count; ++i) {
      start_reader();
      world->run_for(time / count);
    }
  }
  void start_transactions(int count = 4) {
    stagger(count, kReadTime, [this] { keep_transacting(open(), kReadTime); });
  }
  void start_queries(std::size_t machine) {
    stagger(3, kReadTime, [=, this] { keep_querying(machine, kLongQuery, kReadTime); });
  }

  // The oracle. Runs until five times the limit is written, and returns the first broken promise.
  std::string broken_promise() {
    std::uint64_t largest = 0;
    const bool has_written = until(
        [&] {
          for (std::size_t i = 0; i < world->size(); ++i)
            largest = std::max(largest, status(i).wal_bytes);
          return written_ >= 5 * kWalLimit || largest >= kWalLimit || !errors_.empty();
        },
        seconds(60));
    is_stopping_ = true;
    world->run_for(seconds(3));
    if (largest >= kWalLimit) return "the WAL reached its limit";
    if (!errors_.empty()) return *errors_.begin();
    return has_written ? violation() : "the writes made no progress" + violation();
  }

  bool is_stopping_ = false;
  std::uint64_t written_ = 0;
  std::set<std::string> errors_;
  Duration slowest_write_{};
  std::map<std::string, Duration> longest_delay_;  // By query.
};

TEST_F(OverlappingReads, transactions_keep_the_wal_below_its_limit_and_delay_no_write) {
  begin_cluster();
  start_transactions();
  keep_querying(leader_, kShortQuery, milliseconds(1));
  keep_writing(20'000, milliseconds(20));
  EXPECT_EQ(broken_promise(), "");
  EXPECT_LT(slowest_write_, kReadTime / 4);
  EXPECT_LT(longest_delay_[kShortQuery], milliseconds(10));
}

TEST_F(OverlappingReads, one_large_transaction_does_not_interrupt_a_long_read_but_more_writes_do) {
  begin_cluster();
  keep_transacting(open(), seconds(4));
  world->run_for(milliseconds(1500));
  keep_writing(3 << 20, seconds(3600));
  world->run_for(seconds(2));
  ASSERT_GT(status(leader_).wal_bytes, kWalLimit);
  world->run_for(seconds(1));
  EXPECT_TRUE(errors_.empty());
  keep_writing(100'000, milliseconds(20));
  world->run_for(seconds(5));
  is_stopping_ = true;
  world->run_for(seconds(5));
  EXPECT_EQ(errors_, std::set<std::string>{"transaction: aborted | aborted"});
}

TEST_F(OverlappingReads, queries_on_every_node_wait_for_about_one_read) {
  begin_cluster();
  for (std::size_t i = 0; i < world->size(); ++i) start_queries(i);
  keep_writing(20'000, milliseconds(20));
  EXPECT_EQ(broken_promise(), "");
  EXPECT_LT(slowest_write_, kReadTime / 4);
  EXPECT_LT(longest_delay_[kLongQuery], 2 * kReadTime);
}

TEST_F(OverlappingReads, writes_that_would_fill_the_wal_during_one_read_wait) {
  begin_cluster();
  start_transactions();
  start_queries(follower());
  keep_writing(100'000, {});
  EXPECT_EQ(broken_promise(), "");
  EXPECT_LT(slowest_write_, 2 * kReadTime);
}

TEST_F(OverlappingReads, of_a_few_milliseconds_do_not_fill_the_wal_either) {
  begin_cluster();
  const Duration time = milliseconds(6);
  stagger(3, time, [=, this] { keep_querying(leader_, kShortQuery, time); });
  for (int i = 0; i < 4; ++i) keep_writing(10'000, {});
  EXPECT_EQ(broken_promise(), "");
}

TEST_F(OverlappingReads, beside_runs_of_entries_keep_the_wal_below_its_limit) {
  Swarm swarm = with_small_entries();
  swarm.node.wal_bytes_max = kWalLimit;
  swarm.node.checkpoint_wal_bytes = 128u << 10;
  swarm.lanes.pauses_per_1k = 1;
  begin_streams({}, swarm);
  start_transactions();
  for (int i = 0; i < 2; ++i) keep_writing(100'000, {});
  EXPECT_EQ(broken_promise(), "");
}

TEST_F(OverlappingReads, transactions_that_have_gathered_wait_for_a_free_snapshot) {
  begin_cluster({.snapshots_max = 8});
  start_transactions(2);
  keep_writing(20'000, milliseconds(20));
  ASSERT_TRUE(until([&] { return status(leader_).wal_bytes >= kWalLimit / 2; }));
  world->run_for(milliseconds(1));
  std::vector<Pending> replies(20);
  for (Pending& reply : replies) reply = start(open(), {"BEGIN", kShortQuery, "COMMIT"});
  for (const Pending& reply : replies) EXPECT_EQ(wait(reply), "ok | 2 | ok");
  EXPECT_EQ(broken_promise(), "");
}

TEST_F(OverlappingReads, a_waiting_transaction_outlasts_the_leadership) {
  begin_cluster();
  ASSERT_EQ(run_all(open(), {"BEGIN", kShortQuery}), "ok | 2");
  keep_writing(100'000, milliseconds(10));
  ASSERT_TRUE(until([&] { return status(leader_).wal_bytes >= kWalLimit / 2; }));
  is_stopping_ = true;
  world->run_for(milliseconds(1));
  const Pending reply = start(open(), {"BEGIN", kShortQuery});
  world->run_for(milliseconds(100));
  ASSERT_FALSE(*reply);
  hand_over_to(follower());
  EXPECT_EQ(wait(reply), "ok | 2");
}

TEST_F(OverlappingReads, an_old_transaction_delays_no_other_and_is_ended_at_the_limit) {
  begin_cluster();
  const node::StreamId old = open();
  ASSERT_EQ(run_all(old, {"BEGIN", kShortQuery}), "ok | 2");
  world->run_for(node::kLongReadAge());
  start_queries(leader_);
  keep_writing(20'000, milliseconds(20));
  ASSERT_TRUE(until([&] { return status(leader_).wal_bytes >= kWalLimit / 10 * 9; }));
  EXPECT_LT(longest_delay_[kLongQuery], milliseconds(20));
  EXPECT_EQ(run(old, kShortQuery), "2");
  ASSERT_TRUE(until([&] { return status(leader_).wal_bytes >= kWalLimit; }));
  // The size is also 0 after a checkpoint, while a read still keeps the WAL from restarting.
  const auto has_restarted = [&] {
    return status(leader_).wal_bytes > 0 && status(leader_).wal_bytes < kWalLimit / 2;
  };
  ASSERT_TRUE(until(has_restarted, seconds(1)));
  EXPECT_EQ(run(old, kShortQuery), "aborted");
  EXPECT_EQ(broken_promise(), "");
}

TEST_F(OverlappingReads, a_stalled_checkpoint_holds_reads_only_until_the_drain_times_out) {
  begin_cluster();
  start_queries(leader_);
  world->machine(leader_).stall(env::LaneKind::image, seconds(8));
  keep_writing(20'000, milliseconds(20));
  world->run_for(seconds(7));
  is_stopping_ = true;
  world->run_for(seconds(5));
  EXPECT_GT(longest_delay_[kLongQuery], node::drain_time_max() - kReadTime);
  EXPECT_LT(longest_delay_[kLongQuery], node::drain_time_max() + kReadTime);
  EXPECT_TRUE(errors_.empty()) << *errors_.begin();
}

TEST_F(OverlappingReads, fill_the_wal_with_the_bug_wal_never_restarts) {
  const BugOn bug(bug_named("wal_never_restarts"));
  begin_cluster();
  start_transactions();
  keep_writing(20'000, milliseconds(20));
  EXPECT_EQ(broken_promise(), "the WAL reached its limit");
}

TEST(WalDrain, begins_at_the_limit_right_after_an_old_read_has_prevented_it) {
  ManualEnv manual;
  node::WalDrain drain(manual.env, kWalLimit,
                       {.oldest_reader = [] { return std::optional(node::kLongReadAge()); },
                        .changed = [](bool) {},
                        .tick = [] {}});
  drain.update(kWalLimit - 1, true);
  EXPECT_FALSE(drain.is_active());
  drain.update(kWalLimit, true);
  EXPECT_TRUE(drain.pauses_writes());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
