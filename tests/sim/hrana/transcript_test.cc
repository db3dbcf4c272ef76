// The rules of a transcript, against responses that are written by hand.
#include "sim/features/transactions/oracles/transcript.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::hrana {
namespace THIS_FILE {

Outcome success() {
  return {.status = Outcome::Status::ok};
}

Outcome failure(std::string code, std::string message = "") {
  return {.status = Outcome::Status::error, .code = std::move(code), .message = std::move(message)};
}

Outcome loss(std::string code) {
  return failure(std::move(code), "the stream was lost because its node is silent");
}

class TranscriptRules : public testing::Test {
 protected:
  void send(Role role) {
    stream->send({.baton = baton, .operations = {{.steps = {{.statement = {.role = role}}}}}}, now);
  }
  void receive(const Outcome& outcome) {
    baton = "t";
    stream->receive({.baton = baton, .results = {{outcome}}}, now);
  }
  void run(Role role, const Outcome& outcome = success()) {
    send(role);
    receive(outcome);
  }
  void begin_and_write() {
    run(Role::begin);
    run(Role::write);
  }
  void lose_transaction(const std::string& code = "TRANSACTION_ABORTED") {
    begin_and_write();
    ++now.node_changes;
    run(Role::write, loss(code));
    ASSERT_TRUE(first.needs_successor());
    second.take_over(first);
    stream = &second;
  }
  [[nodiscard]] std::string violated() const {
    return violations.first().value_or(Violation{}).rule;
  }

  Violations violations;
  Transcript::Options options;
  Transcript first{violations, options, 0};
  Transcript second{violations, options, 1};
  Transcript* stream = &first;
  Moment now{.clocks = {TimePoint{}}};
  std::string baton;
};

TEST_F(TranscriptRules, lost_transaction_refuses_statements_until_it_is_ended) {
  lose_transaction();
  run(Role::write, failure("TRANSACTION_ABORTED"));
  run(Role::rollback);
  run(Role::write);
  EXPECT_EQ(violated(), "");
}

TEST_F(TranscriptRules, transaction_with_an_unknown_outcome_must_not_be_reported_as_aborted) {
  lose_transaction("OUTCOME_UNKNOWN");
  run(Role::write, failure("OUTCOME_UNKNOWN"));
  EXPECT_EQ(violated(), "");
  run(Role::write, failure("TRANSACTION_ABORTED"));
  EXPECT_EQ(violated(), "transaction outcome contradicts response");
}

TEST_F(TranscriptRules, write_must_not_commit_after_the_begin_before_it_was_aborted) {
  const Step begin{.statement = {.role = Role::begin_immediate}};
  const Step write{.statement = {.role = Role::write}};
  stream->send({.operations = {{.steps = {begin}}, {.steps = {write}}}}, now);
  stream->receive({.baton = "a", .results = {{failure("TRANSACTION_ABORTED")}, {success()}}}, now);
  EXPECT_EQ(violated(), "aborted transaction continued");
}

TEST_F(TranscriptRules, begin_ends_a_lost_transaction) {
  lose_transaction();
  begin_and_write();
  EXPECT_EQ(violated(), "");
  EXPECT_TRUE(second.is_open());
}

TEST_F(TranscriptRules, condition_of_a_begin_still_sees_the_failed_transaction) {
  begin_and_write();
  run(Role::write, failure("TRANSACTION_ABORTED"));
  const Step begin{.statement = {.role = Role::begin},
                   .condition = Condition{.kind = Condition::Kind::is_autocommit}};
  stream->send({.baton = baton, .operations = {{.kind = Operation::Kind::batch, .steps = {begin}}}},
               now);
  receive({.status = Outcome::Status::skipped});
  EXPECT_EQ(violated(), "");
  EXPECT_TRUE(first.is_failed());
}

TEST_F(TranscriptRules, request_beyond_a_limit_must_be_refused) {
  stream->send({.operations = {{.steps = {Step{}}}}, .excess = Excess::certain}, now);
  receive(success());
  EXPECT_EQ(violated(), "Hrana protocol violated");
}

TEST_F(TranscriptRules, write_whose_result_is_too_large_has_committed) {
  options.responses_are_short = true;
  run(Role::write, failure("RESPONSE_TOO_LARGE"));
  EXPECT_EQ(violated(), "");
  EXPECT_EQ(first.transactions().back().end, Transaction::End::committed);
}

TEST_F(TranscriptRules, statement_of_a_lost_transaction_must_not_succeed) {
  lose_transaction();
  run(Role::write);
  EXPECT_EQ(violated(), "aborted transaction continued");
}

TEST_F(TranscriptRules, stream_is_not_lost_outside_a_transaction) {
  run(Role::write);
  run(Role::write, loss("TRANSACTION_ABORTED"));
  EXPECT_EQ(violated(), "transaction error without a cause");
}

TEST_F(TranscriptRules, first_attempt_gets_a_stored_response_only_if_its_owner_was_out_of_reach) {
  const auto commit_without_baton = [this](Duration wait) {
    begin_and_write();
    stream->send({.baton = baton,
                  .operations = {{.steps = {{.statement = {.role = Role::commit}}}}},
                  .key = "k"},
                 now);
    now.clocks.front() += wait;
    stream->receive({.results = {{success()}}}, now);
  };
  commit_without_baton(seconds(3));
  EXPECT_EQ(violated(), "");
  stream = &second;
  baton.clear();
  commit_without_baton(milliseconds(1));
  EXPECT_EQ(violated(), "Hrana protocol violated");
}

TEST_F(TranscriptRules, baton_outside_a_transaction_does_not_expire) {
  run(Role::write);
  ++now.node_changes;
  send(Role::read);
  stream->receive({.status = 400, .error = failure("STREAM_EXPIRED")}, now);
  EXPECT_EQ(violated(), "transaction error without a cause");
}

TEST_F(TranscriptRules, repeated_commit_is_undecided_until_it_is_reported_as_aborted) {
  begin_and_write();
  send(Role::commit);
  stream->no_response();
  stream->send_again();
  stream->receive({.status = 400, .error = failure("BATON_REUSED")}, now);
  EXPECT_TRUE(stream->has_undecided_statements());
  stream->send_again();
  receive(loss("TRANSACTION_ABORTED"));
  EXPECT_FALSE(stream->has_undecided_statements());
  EXPECT_EQ(violated(), "");
}

TEST_F(TranscriptRules, conflict_after_a_write_needs_concurrent_mode) {
  begin_and_write();
  ++now.concurrent_steps;
  run(Role::commit, failure("SQLITE_BUSY_SNAPSHOT"));
  EXPECT_EQ(violated(), "");
  begin_and_write();
  run(Role::commit, failure("SQLITE_BUSY_SNAPSHOT"));
  EXPECT_EQ(violated(), "transaction error without a cause");
}

TEST_F(TranscriptRules, commit_of_another_stream_inside_a_transaction_needs_a_cause) {
  begin_and_write();
  ++now.proposals;
  now.oldest_term = now.newest_term = Term{2};
  run(Role::commit);
  EXPECT_EQ(violated(), "");
  begin_and_write();
  ++now.proposals;
  run(Role::commit);
  EXPECT_EQ(violated(), "transaction suspended without a cause");
}

TEST_F(TranscriptRules, idle_timeout_alone_does_not_justify_an_error) {
  begin_and_write();
  now.clocks.front() += options.limits.idle_timeout;
  run(Role::commit, failure("TRANSACTION_TIMEOUT"));
  EXPECT_EQ(violated(), "");
  EXPECT_NE(stream->transactions().back().conflict, "");
}

// Whether the first statement of a stream may get TRANSACTION_TIMEOUT after that time.
bool may_time_out(Role role, Duration taken) {
  Violations violations;
  const Transcript::Options options;
  Transcript stream(violations, options, 0);
  Call call;
  call.operations.push_back({.steps = {{.statement = {.role = role}}}});
  stream.send(call, {.clocks = {TimePoint{}}});
  stream.receive({.status = 200, .baton = "b", .results = {{failure("TRANSACTION_TIMEOUT")}}},
                 {.clocks = {TimePoint(taken)}});
  return !violations.any();
}

TEST(FirstStatement, times_out_only_if_it_begins_a_write_transaction_and_reaches_the_limit) {
  EXPECT_TRUE(may_time_out(Role::begin_immediate, seconds(300)));
  EXPECT_FALSE(may_time_out(Role::begin_immediate, seconds(299)));
  EXPECT_FALSE(may_time_out(Role::begin, seconds(300)));
  EXPECT_FALSE(may_time_out(Role::write, seconds(300)));
}

// Whether a request with a key may fail as a whole, if the cluster has reached `later` by then.
bool may_fail_with(unsigned status, const std::string& code, Moment later = {},
                   const std::vector<Role>& roles = {Role::write}) {
  Violations violations;
  const Transcript::Options options;
  Transcript stream(violations, options, 0);
  Call call{.key = "k"};
  for (const Role role : roles)
    call.operations.push_back({.steps = {{.statement = {.role = role}}}});
  stream.send(call, {.clocks = {TimePoint{}}});
  later.clocks.resize(1);
  stream.receive({.status = status, .error = failure(code)}, later);
  return !violations.any();
}

TEST(KeyedRequest, conflict_needs_a_suspension_or_another_leader) {
  EXPECT_FALSE(may_fail_with(409, "SQLITE_BUSY_SNAPSHOT"));
  EXPECT_TRUE(may_fail_with(409, "SQLITE_BUSY_SNAPSHOT", {.suspended_steps = 1}));
  EXPECT_TRUE(may_fail_with(409, "SQLITE_BUSY_SNAPSHOT", {.newest_term = Term{2}}));
}

TEST(KeyedRequest, timeout_needs_a_limit_that_was_reached) {
  EXPECT_FALSE(may_fail_with(409, "TRANSACTION_TIMEOUT", {.clocks = {TimePoint(seconds(299))}}));
  EXPECT_TRUE(may_fail_with(409, "TRANSACTION_TIMEOUT", {.clocks = {TimePoint(seconds(300))}}));
  EXPECT_TRUE(may_fail_with(409, "TRANSACTION_TIMEOUT", {.idle_timeouts = 1}));
}

TEST(KeyedRequest, sql_error_needs_a_second_transaction) {
  EXPECT_FALSE(may_fail_with(400, "SQLITE_ERROR", {}, {Role::begin, Role::write, Role::commit}));
  EXPECT_TRUE(may_fail_with(400, "SQLITE_ERROR", {}, {Role::write, Role::begin}));
}

// Whether an earlier attempt may still run after a later one has succeeded with these statements.
bool stays_undecided(const std::vector<Role>& roles, Moment later) {
  Violations violations;
  const Transcript::Options options;
  Transcript stream(violations, options, 0);
  Call call{.key = "k"};
  Reply reply{.baton = "b"};
  for (const Role role : roles) {
    call.operations.push_back({.steps = {{.statement = {.role = role}}}});
    reply.results.push_back({success()});
  }
  stream.send(call, {.clocks = {TimePoint{}}});
  stream.no_response();
  stream.send_again();
  later.clocks.resize(1);
  stream.receive(reply, later);
  EXPECT_FALSE(violations.any());
  return !stream.undecided().empty();
}

TEST(KeyedRequest, rollback_leaves_its_key_unused_only_if_its_transaction_may_have_been_lost) {
  using enum Role;
  const std::vector roles{begin_immediate, write, rollback, begin, read, commit};
  EXPECT_TRUE(stays_undecided(roles, {.suspended_steps = 1}));
  EXPECT_TRUE(stays_undecided(roles, {.idle_timeouts = 1}));
  EXPECT_FALSE(stays_undecided(roles, {}));
}

TEST(KeyedRequest, committed_write_uses_its_key_up) {
  using enum Role;
  const Moment later{.suspended_steps = 1};
  EXPECT_FALSE(stays_undecided({begin, write, commit}, later));
  EXPECT_FALSE(stays_undecided({write, begin, write, rollback}, later));
  EXPECT_FALSE(stays_undecided({begin, write, rollback, write}, later));
  EXPECT_FALSE(stays_undecided({begin, write, rollback, begin, write, commit}, later));
}

TEST(KeyedRequest, new_stream_does_not_expire) {
  EXPECT_FALSE(may_fail_with(400, "STREAM_EXPIRED"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim::hrana
