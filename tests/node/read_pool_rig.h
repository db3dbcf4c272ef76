// A ReadPool whose lanes, readers and time do what a test says.
#pragma once

#include "node/read/read_pool.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/machine/disk/disk.h"
#include "tests/manual_turns.h"

namespace lockstep::node::pool_rig {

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
    sends_ = sends;
    if (sends && asker.seats != nullptr && !asker.seats->take()) return fail(Errc::refused, "");
    if (sends || command.starts_with("long")) meanwhile_();
    if (sends && asker.seats != nullptr) asker.seats->give_back();
    if (put_off_) return fail(Errc::busy, "put off");
    return sql::CommandResult{.statements = {}, .error = std::string(command)};
  }
  void begin_row() override {}
  Status end_row() override { return {}; }
  Result<bool> is_read_only(std::string_view command, const sql::Asker& asker) override {
    TRY(query(command, asker));
    return true;
  }
  void interrupt() override {}
  bool put_off() override { return put_off_ = !sends_; }
  void retire() override {}
  void tell_time(TimePoint now) override { told_ = now; }
  Duration seated_for() override { return {}; }
  void park() override {}

 private:
  const std::function<void()>& meanwhile_;
  std::optional<TimePoint>& told_;
  bool put_off_ = false;
  bool sends_ = false;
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

}  // namespace lockstep::node::pool_rig
