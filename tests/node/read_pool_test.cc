// Who waits for a long read: its own client, and nobody else.
#include "tests/node/read_pool_rig.h"

namespace lockstep::node::pool_rig {
namespace THIS_FILE {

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
    if (number > 5) return;
    if (number >= 4) {
      // Nothing more happens here, but that it becomes a long one.
      for (int i = 0; i < 3; ++i) ASSERT_TRUE(turns_.run_next());
      return;
    }
    ask("long " + std::to_string(number + 1));
    finish_when_there(number);
    if (number < 3) return;
    finish_when_there(3);  // Its second trial.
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

TEST_F(LongReads, a_short_one_that_got_no_processor_does_not_wait_for_long_ones) {
  begin(1);
  unsigned under_way = 0;
  meanwhile_ = [&] {
    const unsigned number = ++under_way;
    for (int i = 0; i < 3 && number == 4; ++i) ASSERT_TRUE(turns_.run_next());
    if (number >= 4) return;
    ask(number < 3 ? "long" : "long by the clock");
    finish_when_there(number);
    if (number < 3) return;
    ASSERT_TRUE(lanes_.has_job(3));
    lanes_.finish(3);
    EXPECT_EQ(answered_, (Answers{"long by the clock"}));
  };
  ask("long");
  lanes_.finish(0);
}

TEST_F(LongReads, one_that_nobody_wants_any_more_does_not_wait_for_a_lane) {
  begin(1);
  const auto demand = std::make_shared<sql::Demand>();
  unsigned under_way = 0;
  meanwhile_ = [&] {
    const unsigned number = ++under_way;
    if (number >= 4) {
      for (int i = 0; i < 3; ++i) ASSERT_TRUE(turns_.run_next());
      return;
    }
    ask("long", number == 3 ? ReadTerms{.demand = demand} : ReadTerms{});
    finish_when_there(number);
    if (number < 3) return;
    finish_when_there(3);  // Its second trial.
    demand->end();
    ASSERT_TRUE(turns_.run_next());
    EXPECT_EQ(
        answered_,
        (Answers{
            "query cancelled: the client disconnected, or the request was evicted under load"}));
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

TEST_F(Trials, a_short_read_does_not_wait_for_the_trials_of_a_burst) {
  begin_warily(1);
  // More than three jobs of the usual size take.
  for (int i = 0; i < 90; ++i) ask("lengthy");
  ask("short");
  int jobs = 0;
  for (; answered_.empty(); ++jobs) lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"short"}));
  EXPECT_LE(jobs, 3) << "of one read each";
  finish_all();
  EXPECT_EQ(answered_.size(), 91u);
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

TEST_F(Trials, beside_lengthy_reads_one_that_was_put_off_does_not_take_the_last_lane) {
  begin_warily(3);
  meanwhile_ = [&, is_first = true]() mutable {
    if (!std::exchange(is_first, false)) return;
    for (const char* command : {"sent 2", "lengthy", "lengthy", "lengthy"}) {
      ask(command);
      lanes_.finish(1);
    }
  };
  ask("sent 1");
  lanes_.finish(0);
  EXPECT_EQ(busy(), (Lanes{1, 2, 3}));
  finish_all();
  EXPECT_EQ(answered_.size(), 5u);
}

TEST_F(Trials, a_lengthy_read_that_nobody_wants_gets_no_lane) {
  begin_warily(1);
  const auto demand = std::make_shared<sql::Demand>();
  ask("lengthy 1");
  ask("lengthy 2");
  ask("lengthy 3", {.demand = demand});
  lanes_.finish(0);
  lanes_.finish(0);
  lanes_.finish(0);
  demand->end();
  ASSERT_TRUE(turns_.run_next());
  EXPECT_EQ(
      answered_,
      (Answers{"query cancelled: the client disconnected, or the request was evicted under load"}));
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
  lanes_.finish(0);
  EXPECT_EQ(error, "");
  ASSERT_TRUE(turns_.run_next());
  EXPECT_EQ(error, sql::kQueryTimeout);
}

TEST_F(Trials, a_lengthy_read_behind_a_burst_does_not_wait_for_all_of_it) {
  begin_warily(1);
  for (int i = 0; i < 30; ++i) ask("lengthy");
  ask("lengthy, last");
  finish_all();
  ASSERT_EQ(answered_.size(), 31u);
  EXPECT_EQ(answered_[1], "lengthy, last");
}

TEST_F(LongReads, the_newest_gives_way_to_one_that_has_had_far_less_time) {
  begin(1);
  unsigned under_way = 0;
  meanwhile_ = [&] {
    const unsigned number = ++under_way;
    if (number < 4) {
      ask("long " + std::to_string(number + 1));
      finish_when_there(number);
    }
    // The fourth is put off as one too many, after two trials, and then the third for it.
    if (number == 3) finish_when_there(3);
    const int looks = number == 4 || number == 5 ? 2 : number == 3 ? 12 : 0;
    for (int i = 0; i < looks; ++i) ASSERT_TRUE(turns_.run_next());
    if (number == 2) lanes_.finish(3);
  };
  ask("long 1");
  lanes_.finish(0);
  ASSERT_EQ(busy().size(), 1u);
  lanes_.finish(busy().front());
  EXPECT_EQ(answered_, (Answers{"long 4", "long 2", "long 1", "long 3"}));
}

// One that began anew was never put off again, and so all lanes could be taken.
TEST_F(LongReads, one_that_began_anew_makes_room_for_those_that_cannot_be_put_off) {
  begin(1);
  const auto look = [this] { ASSERT_TRUE(turns_.run_next() && turns_.run_next()); };
  const auto beside = [this](const char* command, unsigned lane) {
    ask(command);
    finish_when_there(lane);
  };
  const std::vector<std::function<void()>> steps = {
      [&] { beside("long 2", 1); },
      [&] {
        beside("long 3", 2);
        lanes_.finish(3);
      },
      [&] {
        beside("long 4", 3);
        finish_when_there(3);
      },
      look,
      look,                        // the fourth is one too many
      [&] { beside("sent", 2); },  // it has begun anew
      look};
  std::size_t next = 0;
  meanwhile_ = [&] { steps.at(next++)(); };
  ask("long 1");
  lanes_.finish(0);
  EXPECT_EQ(answered_, (Answers{"long 3", "sent", "long 2", "long 1"}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node::pool_rig
