// Who waits for a long read: its own client, and nobody else.
#include "node/read_pool.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/machine/disk.h"
#include "tests/manual_turns.h"

namespace lockstep::node {
namespace {

// A lane's job runs when the test says so.
class ManualLanes final : public env::Lanes {
 public:
  static constexpr unsigned kLanes = 4;
  void run(env::LaneId lane, env::Task work, env::Task done) override {
    EXPECT_FALSE(jobs_[lane.number]);
    jobs_[lane.number] = Job{std::move(work), std::move(done)};
  }
  [[nodiscard]] unsigned read_lanes() const override { return kLanes; }
  [[nodiscard]] bool has_job(unsigned lane) { return jobs_[lane].has_value(); }
  void finish(unsigned lane) {
    ASSERT_TRUE(jobs_[lane]);
    jobs_[lane]->work();
    Job job = std::move(*std::exchange(jobs_[lane], std::nullopt));
    job.done();
  }

 private:
  struct Job {
    env::Task work;
    env::Task done;
  };
  std::map<unsigned, std::optional<Job>> jobs_;
};

class NoPeers final : public env::Peers {
  void send(const std::string&, std::string) override {}
};
class NoLog final : public LogSink {
  void write(LogLevel, std::string_view, std::string_view) override {}
};

// Answers a command with its own text. In the middle of a long one, `meanwhile` happens.
class SlowReader final : public sql::Reader {
 public:
  SlowReader(const std::function<void()>& meanwhile, std::optional<TimePoint>& told)
      : meanwhile_(meanwhile), told_(told) {}
  Result<sql::CommandResult> query(std::string_view command, const sql::Asker& asker) override {
    put_off_ = false;
    if (asker.trial_steps > 0 && command.contains("lengthy")) return fail(Errc::timeout, "");
    // Its client takes its time.
    const bool sends = command.starts_with("sent");
    if (sends && asker.seats != nullptr && !asker.seats->take()) return fail(Errc::refused, "");
    if (sends || command.starts_with("long")) meanwhile_();
    if (sends && asker.seats != nullptr) asker.seats->give_back();
    if (put_off_) return fail(Errc::busy, "put off");
    return sql::CommandResult{.statements = {}, .error = std::string(command)};
  }
  void begin_row() override {}
  Status end_row() override { return {}; }
  bool is_read_only(std::string_view) override { return true; }
  void interrupt() override {}
  bool put_off() override { return put_off_ = true; }
  void retire() override {}
  void tell_time(TimePoint now) override { told_ = now; }
  Duration stalled_for() override { return {}; }

 private:
  const std::function<void()>& meanwhile_;
  std::optional<TimePoint>& told_;
  bool put_off_ = false;
};

class LongReads : public testing::Test {
 protected:
  void begin(unsigned at_once) {
    std::vector<std::unique_ptr<sql::Reader>> readers;
    for (unsigned i = 0; i < ManualLanes::kLanes; ++i)
      readers.push_back(std::make_unique<SlowReader>(meanwhile_, told_[i]));
    pool_.emplace(env::Env{clock_, turns_, lanes_, disk_, peers_, log_}, std::move(readers),
                  ReadPool::Options{.at_once = at_once, .queue_max = 100},
                  [](const Error& error) { FAIL() << error.text; });
  }
  void ask(const std::string& command, ReadTerms terms = {}) {
    pool_->query(command, std::move(terms), {}, [this](const Result<Answer>& answer) {
      answered_.push_back(answer.value().result.error);
    });
  }
  // Runs turns until there is a job for this lane, and does it.
  void finish_when_there(unsigned lane) {
    while (!lanes_.has_job(lane)) ASSERT_TRUE(turns_.run_next());
    lanes_.finish(lane);
  }
  std::vector<unsigned> busy() {
    std::vector<unsigned> found;
    for (unsigned i = 0; i < ManualLanes::kLanes; ++i)
      if (lanes_.has_job(i)) found.push_back(i);
    return found;
  }

  ManualClock clock_;
  ManualTurns turns_{clock_};
  ManualLanes lanes_;
  sim::SimDisk disk_{Rng(1)};
  NoPeers peers_;
  NoLog log_;
  std::function<void()> meanwhile_ = [] {};
  std::optional<TimePoint> told_[ManualLanes::kLanes];
  std::vector<std::string> answered_;
  std::optional<ReadPool> pool_;
};

using Lanes = std::vector<unsigned>;
using Answers = std::vector<std::string>;

TEST_F(LongReads, short_ones_use_no_lane_in_reserve) {
  begin(2);
  for (int i = 0; i < 6; ++i) ask(std::to_string(i));
  EXPECT_EQ(busy(), (Lanes{0, 1}));
  while (!busy().empty()) {
    EXPECT_LE(busy().back(), 1u);
    lanes_.finish(busy().back());
  }
  EXPECT_EQ(answered_.size(), 6u);
}

TEST_F(LongReads, one_under_way_is_told_the_time_and_idle_lanes_are_not) {
  begin(2);
  meanwhile_ = [this] {
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(turns_.run_next());
      EXPECT_EQ(told_[0], clock_.now());
    }
  };
  ask("long");
  EXPECT_EQ(told_[0], std::nullopt);
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"long"}));
  EXPECT_EQ(told_[1], std::nullopt);
}

TEST_F(LongReads, a_lane_in_reserve_takes_the_place_of_one_with_a_long_read) {
  begin(1);
  meanwhile_ = [this] {
    ask("a");
    EXPECT_EQ(busy(), (Lanes{0}));
    ASSERT_TRUE(turns_.run_next());
    EXPECT_EQ(busy(), (Lanes{0, 1}));
    lanes_.finish(1);
    // From then on at once.
    ask("b");
    lanes_.finish(1);
    EXPECT_EQ(answered_, (Answers{"a", "b"}));
  };
  ask("long");
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"a", "b", "long"}));
}

TEST_F(LongReads, reads_behind_a_long_one_in_its_job_go_elsewhere) {
  begin(1);
  ask("0");
  for (const char* command : {"a", "long", "b", "c"}) ask(command);
  lanes_.finish(0);
  // The job is all four; in the middle of its second the time comes to look.
  meanwhile_ = [this] {
    while (!lanes_.has_job(1)) ASSERT_TRUE(turns_.run_next());
    // What was taken back is not there a second time.
    ASSERT_TRUE(turns_.run_next());
    EXPECT_EQ(busy(), (Lanes{0, 1}));
    lanes_.finish(1);
    EXPECT_EQ(answered_, (Answers{"0", "b", "c"}));
  };
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"0", "b", "c", "a", "long"}));
}

// Four lanes, of which long reads may have three: the fourth one gets its lane, and loses it.
TEST_F(LongReads, one_too_many_is_put_off_until_another_has_ended) {
  begin(1);
  unsigned under_way = 0;
  meanwhile_ = [&] {
    const unsigned number = ++under_way;
    if (number > 4) return;
    if (number == 4) {
      // Nothing more happens here, but that it becomes a long one.
      for (int i = 0; i < 3; ++i) ASSERT_TRUE(turns_.run_next());
      return;
    }
    ask("long " + std::to_string(number + 1));
    finish_when_there(number);
    if (number < 3) return;
    ask("short");
    finish_when_there(3);
    EXPECT_EQ(answered_, (Answers{"short"}));
  };
  ask("long 1");
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"short", "long 3", "long 2", "long 1"}));
  ASSERT_EQ(busy().size(), 1u);
  lanes_.finish(busy().front());
  EXPECT_EQ(answered_.back(), "long 4");
}

TEST_F(LongReads, one_that_nobody_wants_any_more_does_not_wait_for_a_lane) {
  begin(1);
  const auto demand = std::make_shared<sql::Demand>();
  unsigned under_way = 0;
  meanwhile_ = [&] {
    const unsigned number = ++under_way;
    if (number == 4) {
      for (int i = 0; i < 3; ++i) ASSERT_TRUE(turns_.run_next());
      return;
    }
    ask("long", number == 3 ? ReadTerms{.demand = demand} : ReadTerms{});
    finish_when_there(number);
    if (number < 3) return;
    demand->end();
    ASSERT_TRUE(turns_.run_next());
    EXPECT_EQ(answered_, (Answers{"nobody wants the answer"}));
  };
  ask("long");
  lanes_.finish(0);
  EXPECT_TRUE(busy().empty());
}

// Of four lanes long reads may have three, and slow clients two of those.
TEST_F(LongReads, slow_clients_leave_a_lane_to_long_reads) {
  begin(1);
  unsigned under_way = 0;
  meanwhile_ = [&] {
    const unsigned number = ++under_way;
    if (number > 2) return;
    ask("sent " + std::to_string(number + 1));
    finish_when_there(number);
    if (number == 1) return;
    EXPECT_TRUE(answered_.empty());
    ask("short");
    finish_when_there(2);
    EXPECT_EQ(answered_, (Answers{"short"}));
  };
  ask("sent 1");
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"short", "sent 2", "sent 1"}));
  ASSERT_EQ(busy().size(), 1u);
  lanes_.finish(busy().front());
  EXPECT_EQ(answered_.back(), "sent 3");
}

TEST_F(LongReads, what_comes_first_waits_for_no_queue) {
  begin(1);
  ask("0");
  for (const char* command : {"a", "b"}) ask(command);
  ask("health", {.first = true});
  lanes_.finish(0);
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"0", "health", "a", "b"}));
}

TEST_F(LongReads, a_lane_that_has_not_begun_keeps_what_it_has) {
  begin(1);
  ask("a");
  ASSERT_TRUE(turns_.run_next());
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"a"}));
}

TEST_F(LongReads, nothing_is_watched_when_nothing_is_read) {
  begin(2);
  ask("a");
  lanes_.finish(0);
  EXPECT_TRUE(turns_.run_next());
  EXPECT_FALSE(turns_.run_next());
}

// A long read has just been seen.
class Trials : public LongReads {
 protected:
  void begin_warily(unsigned at_once) {
    begin(at_once);
    meanwhile_ = [this] { ASSERT_TRUE(turns_.run_next()); };
    ask("long");
    lanes_.finish(0);
    answered_.clear();
  }
  void finish_all() {
    while (!busy().empty()) lanes_.finish(busy().front());
  }
};

TEST_F(Trials, a_short_read_overtakes_all_that_are_not) {
  begin_warily(2);
  for (int i = 0; i < 50; ++i) ask("lengthy");
  ask("short");
  finish_all();
  ASSERT_EQ(answered_.size(), 51u);
  EXPECT_EQ(answered_.front(), "short");
}

TEST_F(Trials, lengthy_reads_leave_the_last_lane_to_short_ones) {
  begin_warily(ManualLanes::kLanes);
  for (int i = 0; i < 10; ++i) {
    ask("lengthy");
    lanes_.finish(0);
  }
  EXPECT_EQ(busy(), (Lanes{1, 2, 3}));
  ask("short");
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"short"}));
  // But not for ever.
  finish_when_there(0);
  EXPECT_EQ(answered_, (Answers{"short", "lengthy"}));
}

TEST_F(Trials, a_lengthy_read_that_nobody_wants_gets_no_lane) {
  begin_warily(1);
  const auto demand = std::make_shared<sql::Demand>();
  ask("lengthy 1");
  ask("lengthy 2");
  ask("lengthy 3", {.demand = demand});
  lanes_.finish(0);
  lanes_.finish(0);
  demand->end();
  ASSERT_TRUE(turns_.run_next());
  EXPECT_EQ(answered_, (Answers{"nobody wants the answer"}));
}

TEST_F(Trials, nothing_runs_twice_where_no_long_read_was_seen) {
  begin(2);
  ask("lengthy");
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"lengthy"}));
}

TEST_F(Trials, the_time_of_a_read_runs_while_it_waits_for_a_lane) {
  begin_warily(1);
  wire::CommandWriter writer(wire::CommandKind::query, false, false, milliseconds(5));
  writer.statement("lengthy");
  ask("lengthy 1");
  ask("lengthy 2");
  std::string error;
  pool_->query(writer.take(), {}, {}, [&](const Result<Answer>& answer) {
    error = std::get<sql::SqlError>(answer.value().result.statements.at(0).outcome).text;
  });
  lanes_.finish(0);
  lanes_.finish(0);
  EXPECT_EQ(error, "");
  ASSERT_TRUE(turns_.run_next());
  EXPECT_EQ(error, sql::kQueryTimeout);
}

}  // namespace
}  // namespace lockstep::node
