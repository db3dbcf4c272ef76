// Which worker runs a read, and which reads wait for each other.
#include "node/read/read_pool.h"

#include <gtest/gtest.h>

#include <map>

#include "sim/machine/disk/disk.h"
#include "tests/manual_turns.h"

namespace lockstep::node {
namespace THIS_FILE {

using Texts = std::vector<std::string>;

// One short worker, "s0", two overflow workers and three long ones. A job runs when the test says
// so.
class ManualLanes final : public env::Lanes {
 public:
  void run(env::LaneId lane, env::Task work, env::Task done) override {
    const std::string name =
        (lane.kind == env::LaneKind::read ? "s" : "l") + std::to_string(lane.number);
    EXPECT_TRUE(jobs_.try_emplace(name, std::move(work), std::move(done)).second) << name;
  }
  [[nodiscard]] unsigned read_lanes() const override { return 1; }
  [[nodiscard]] unsigned long_read_lanes() const override { return 3; }
  [[nodiscard]] unsigned overflow_read_lanes() const override { return 2; }
  [[nodiscard]] Duration disk_wait(env::LaneId /*lane*/) const override { return wait; }
  [[nodiscard]] Texts busy() const {
    Texts names;
    for (const auto& [name, job] : jobs_) names.push_back(name);
    return names;
  }
  void finish(const std::string& name) {
    ASSERT_TRUE(jobs_.contains(name)) << name;
    jobs_.at(name).first();
    jobs_.extract(name).mapped().second();
  }

  Duration wait{};  // Of each job for the disk.

 private:
  std::map<std::string, std::pair<env::Task, env::Task>> jobs_;
};

class NoPeers final : public env::Peers {
  void send(const std::string& /*address*/, std::string /*frame*/) override {}
};
class NoLog final : public LogSink {
  void write(LogLevel /*level*/, std::string_view /*module*/, std::string_view /*line*/) override {}
};

// It returns a command's own text. A "big" command fails its trial, and a "slow" one takes 200 ms.
class EchoReader final : public sql::Reader {
 public:
  explicit EchoReader(std::function<void(Duration)> pass) : pass_(std::move(pass)) {}
  Result<sql::CommandResult> query(std::string_view command, const sql::Asker& asker) override {
    if (asker.trial_steps > 0 && command.contains("big")) return fail(Errc::not_short, "");
    is_put_off_ = is_interrupted_ = false;
    if (command.contains("slow")) pass_(milliseconds(200));
    if (is_put_off_) return fail(Errc::preempted, "");
    return sql::whole_error(is_interrupted_ ? "interrupted" : std::string(command));
  }
  Result<bool> is_read_only(std::string_view command, const sql::Asker& asker) override {
    TRY(query(command, asker));
    return true;
  }
  void begin_row() override {}
  Status end_row() override { return {}; }
  void interrupt() override { is_interrupted_ = true; }
  bool put_off() override { return is_put_off_ = true; }
  void retire() override {}
  void tell_time(TimePoint /*now*/) override {}

 private:
  std::function<void(Duration)> pass_;
  bool is_put_off_ = false;
  bool is_interrupted_ = false;
};

class ReadPools : public testing::Test {
 protected:
  std::vector<std::unique_ptr<sql::Reader>> readers() {
    std::vector<std::unique_ptr<sql::Reader>> all(4);
    for (auto& each : all)
      each = std::make_unique<EchoReader>([this](Duration time) { pass(time); });
    return all;
  }
  void pass(Duration time) {
    for (const TimePoint end = clock_.now() + time; clock_.now() < end;)
      ASSERT_TRUE(turns_.run_next());
  }
  void ask(const std::string& command, ReadTerms terms = {}) {
    pool_.query(command, std::move(terms), {}, [this](const Result<Answer>& answer) {
      if (!answer) return answered_.push_back(answer.error().text);
      const sql::CommandResult& result = answer->result;
      answered_.push_back(result.statements.empty()
                              ? result.error
                              : std::get<sql::SqlError>(result.statements.front().outcome).text);
    });
  }
  void try_all(const Texts& commands) {
    for (const std::string& command : commands) {
      ask(command);
      lanes_.finish("s0");
    }
  }

  Result<std::unique_ptr<sql::Reader>> open_reader() {
    if (!can_open_) return fail(Errc::busy, "out of memory");
    return std::make_unique<EchoReader>([this](Duration time) { pass(time); });
  }
  // Leaves the pool idle, after reads that have waited 3 ms each.
  void find_disk_slow() {
    lanes_.wait = milliseconds(3);
    try_all({"a", "b", "c"});
    answered_.clear();
  }

  bool can_open_ = true;
  ManualClock clock_;
  ManualTurns turns_{clock_};
  ManualLanes lanes_;
  sim::SimDisk disk_{Rng(1)};
  NoPeers peers_;
  NoLog log_;
  Texts answered_;
  ReadPool pool_{{clock_, turns_, lanes_, disk_, peers_, log_},
                 readers(),
                 [this] { return open_reader(); },
                 5,
                 [](const Error& error) { FAIL() << error.text; }};
};

TEST_F(ReadPools, short_reads_share_a_batch_and_a_health_check_comes_first) {
  for (const char* command : {"0", "a", "b"}) ask(command);
  ask("big health check", {.first = true});
  lanes_.finish("s0");
  lanes_.finish("s0");
  EXPECT_EQ(answered_, (Texts{"0", "big health check", "a", "b"}));
  EXPECT_TRUE(lanes_.busy().empty());
}

TEST_F(ReadPools, a_short_read_is_served_while_every_long_worker_is_busy) {
  try_all({"big 1", "big 2", "big 3", "big 4", "short"});
  EXPECT_EQ(answered_, (Texts{"short"}));
  EXPECT_EQ(lanes_.busy(), (Texts{"l0", "l1", "l2"}));
}

TEST_F(ReadPools, a_read_that_takes_long_in_few_steps_restarts_in_the_long_pool) {
  try_all({"slow"});
  EXPECT_TRUE(answered_.empty());
  lanes_.finish("l0");
  EXPECT_EQ(answered_, (Texts{"slow"}));
}

TEST_F(ReadPools, the_last_long_worker_lets_a_quick_read_overtake_slow_ones) {
  try_all({"big slow 1", "big slow 2", "big slow 3", "big slow 4", "big quick"});
  for (int i = 0; i < 3; ++i) lanes_.finish("l2");
  EXPECT_EQ(answered_, (Texts{"big quick"}));
  EXPECT_EQ(lanes_.busy(), (Texts{"l0", "l1"}));
  for (int i = 0; i < 3; ++i) lanes_.finish("l0");
  EXPECT_EQ(answered_, (Texts{"big quick", "big slow 1", "big slow 3", "big slow 4"}));
}

TEST_F(ReadPools, a_waiting_read_ends_when_its_client_leaves_or_its_time_is_up) {
  try_all({"big 1", "big 2", "big 3"});
  const auto demand = std::make_shared<sql::Demand>();
  ask("big", {.demand = demand});
  lanes_.finish("s0");
  wire::CommandWriter writer(wire::CommandKind::query, false, false, milliseconds(25));
  writer.statement("big");
  try_all({writer.take()});
  demand->end();
  pass(milliseconds(10));
  ASSERT_EQ(answered_.size(), 1U);
  EXPECT_TRUE(answered_.front().starts_with("query cancelled"));
  pass(milliseconds(20));
  EXPECT_EQ(answered_.back(), sql::kQueryTimeout);
}

TEST_F(ReadPools, held_long_reads_wait_without_using_up_their_db_timeout) {
  try_all({"big 1", "big 2", "big 3"});
  pool_.hold_long_reads(true);
  wire::CommandWriter writer(wire::CommandKind::query, false, false, milliseconds(25));
  writer.statement("big");
  try_all({writer.take(), "short"});
  pass(milliseconds(100));
  EXPECT_EQ(pool_.oldest_long_read(), milliseconds(100));
  pool_.hold_long_reads(false);
  pass(milliseconds(20));
  EXPECT_EQ(answered_, Texts{"short"});
  pass(milliseconds(10));
  EXPECT_EQ(answered_.back(), sql::kQueryTimeout);
}

TEST_F(ReadPools, an_operator_sees_and_cancels_running_and_waiting_reads) {
  try_all({"big slow 1", "big 2", "big 3", "big 4"});
  const std::vector<RequestStatus> listed = pool_.slow_reads();
  ASSERT_EQ(listed.size(), 4U);
  EXPECT_TRUE(listed.front().is_running);
  EXPECT_FALSE(listed.back().is_running);
  EXPECT_TRUE(pool_.cancel(listed.back().id));
  EXPECT_TRUE(pool_.cancel(listed.front().id));
  lanes_.finish("l0");
  EXPECT_EQ(answered_, Texts(2, "the read was cancelled by an operator"));
  EXPECT_FALSE(pool_.cancel(listed.front().id));
}

TEST_F(ReadPools, a_classification_restarts_like_a_read) {
  std::vector<bool> verdicts;
  pool_.classify("big", nullptr, [&](const std::string& /*command*/, Result<bool> verdict) {
    verdicts.push_back(verdict.value());
  });
  lanes_.finish("s0");
  EXPECT_TRUE(verdicts.empty());
  lanes_.finish("l0");
  EXPECT_EQ(verdicts, std::vector{true});
}

TEST_F(ReadPools, a_single_wait_for_the_disk_starts_no_overflow_worker) {
  lanes_.wait = milliseconds(3);
  try_all({"a"});
  for (const char* command : {"b", "c", "d"}) ask(command);
  EXPECT_EQ(lanes_.busy(), Texts{"s0"});
}

TEST_F(ReadPools, reads_overlap_while_they_wait_for_the_disk_and_no_longer) {
  find_disk_slow();
  for (const char* command : {"a", "b", "c"}) ask(command);
  for (const char* opening : {"s1", "s2"}) lanes_.finish(opening);
  EXPECT_EQ(lanes_.busy(), (Texts{"s0", "s1", "s2"}));
  for (const char* worker : {"s2", "s1", "s0"}) lanes_.finish(worker);
  EXPECT_EQ(answered_, (Texts{"c", "b", "a"}));

  lanes_.wait = {};
  for (int i = 0; i < 160; ++i) {
    ask("cached");
    lanes_.finish("s1");
  }
  for (const char* command : {"a", "b", "c"}) ask(command);
  EXPECT_EQ(lanes_.busy(), Texts{"s0"});
}

TEST_F(ReadPools, reads_go_on_if_an_overflow_worker_cannot_open_its_connection) {
  can_open_ = false;
  find_disk_slow();
  for (const char* command : {"a", "b"}) ask(command);
  for (const char* worker : {"s1", "s0", "s0"}) lanes_.finish(worker);
  EXPECT_EQ(answered_, (Texts{"a", "b"}));
  EXPECT_TRUE(lanes_.busy().empty());
}

TEST_F(ReadPools, a_full_queue_refuses_further_reads) {
  for (int i = 0; i < 7; ++i) ask("short");
  EXPECT_EQ(answered_, (Texts{"too many reads are waiting"}));
}

TEST_F(ReadPools, no_timer_runs_while_nothing_is_read) {
  try_all({"short"});
  EXPECT_TRUE(turns_.run_next());
  EXPECT_FALSE(turns_.run_next());
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
