#include "chaos/workload/verdict.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace lockstep::chaos {
namespace THIS_FILE {

using check::Kind;
using check::Level;
using check::Operation;
using check::Outcome;

Operation write(std::string value, std::int64_t called, std::int64_t returned, Outcome outcome) {
  Operation o;
  o.client = static_cast<std::uint64_t>(called);
  o.kind = Kind::write;
  o.key = "1";
  o.value = std::move(value);
  o.called = called;
  o.returned = outcome == Outcome::info ? check::kOpen : returned;
  o.outcome = outcome;
  return o;
}
Operation read(check::Value value, std::int64_t called, std::int64_t returned,
               Level level = Level::linearizable) {
  Operation o;
  o.client = static_cast<std::uint64_t>(called);
  o.node = "n1";
  o.key = "1";
  o.value = std::move(value);
  o.called = called;
  o.returned = returned;
  o.outcome = Outcome::ok;
  o.level = level;
  return o;
}

TEST(Verdict, a_bug_counts_more_than_a_machine_that_failed) {
  Verdict verdict;
  add(verdict, {Cause::inconclusive, "a"});
  add(verdict, {Cause::infrastructure, "b"});
  EXPECT_EQ(verdict.words, "b");
  add(verdict, {Cause::no_progress, "c"});
  add(verdict, {Cause::not_linearizable, "d"});
  add(verdict, {Cause::infrastructure, "e"});
  EXPECT_EQ(verdict.words, "c") << "the first of several bugs";
}

TEST(Verdict, what_nobody_knew_is_settled_by_the_log) {
  check::History history{
      .operations = {write("1", 1, 2, Outcome::info), write("2", 3, 4, Outcome::info)},
      .log = {{.index = 1, .key = "1", .value = "2"}}};
  settle(history, 9);
  EXPECT_EQ(history.operations[0].outcome, Outcome::fail);
  EXPECT_EQ(history.operations[1].outcome, Outcome::ok);
  EXPECT_EQ(history.operations[1].returned, 9);
}

TEST(Verdict, a_good_history_is_good) {
  check::History history{
      .operations = {write("1", 1, 2, Outcome::ok), read("1", 3, 4), read("1", 5, 6, Level::none)},
      .log = {{.index = 1, .key = "1", .value = "1"}}};
  Staleness staleness;
  EXPECT_EQ(judge(history, &staleness).cause, Cause::none);
  EXPECT_EQ(staleness.reads[0], 1u);
  EXPECT_EQ(staleness.reads[2], 1u);
}

TEST(Verdict, an_old_value_is_a_bug_where_the_level_forbids_it) {
  const std::vector<check::LoggedWrite> log{{.index = 1, .key = "1", .value = "1"}};
  check::History current{.operations = {write("1", 1, 2, Outcome::ok), read({}, 3, 4)}, .log = log};
  const Verdict verdict = judge(current, nullptr);
  EXPECT_EQ(verdict.cause, Cause::not_linearizable);
  EXPECT_EQ(std::ranges::count(verdict.suspects, Suspect{3, 3}), 1) << "the report points at it";
  check::History any{.operations = {write("1", 1, 2, Outcome::ok), read({}, 3, 4, Level::none)},
                     .log = log};
  Staleness staleness;
  EXPECT_EQ(judge(any, &staleness).cause, Cause::none);
  EXPECT_EQ(staleness.stale[0], 1u);
}

TEST(Verdict, a_value_that_was_never_written_is_a_bug_at_every_level) {
  check::History history{
      .operations = {write("1", 1, 2, Outcome::ok), read("7", 3, 4, Level::none)},
      .log = {{.index = 1, .key = "1", .value = "1"}}};
  EXPECT_EQ(judge(history, nullptr).cause, Cause::level_broken);
}

TEST(Verdict, no_write_is_called_lost_for_a_log_that_was_never_read) {
  const check::History history{.operations = {write("1", 1, 2, Outcome::ok)}, .log = {}};
  EXPECT_EQ(judge(history, nullptr).cause, Cause::inconclusive);
}

TEST(Verdict, an_acknowledged_write_that_is_not_in_the_log_is_lost) {
  check::History history{
      .operations = {write("1", 1, 2, Outcome::ok), write("2", 3, 4, Outcome::ok)},
      .log = {{.index = 1, .key = "1", .value = "2"}}};
  EXPECT_EQ(judge(history, nullptr).cause, Cause::write_lost_or_doubled);
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
