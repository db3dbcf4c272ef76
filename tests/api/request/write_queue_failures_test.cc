// What the write queue does with a batch that is cancelled, times out or keeps failing, and with
// requests that leave state in the connection.
#include "base/bugs.h"
#include "node/write/write.h"
#include "sql/idempotency/key_errors.h"
#include "tests/api/request/write_queue_fixture.h"
#include "wire/joined_command.h"

namespace lockstep::api {
namespace THIS_FILE {

class WriteQueueFailures : public WriteQueueTest {
 protected:
  void send_batch(const Strings& requests) {
    begin({.batch_size = requests.size()});
    for (const std::string& text : requests) put({text});
    turns_.run_for(Duration::zero());
  }
  void refuse(Error error) {
    answer(std::unexpected(std::move(error)));
    turns_.run_for(seconds(1));
  }
  void answer_key_taken() {
    node::Answer taken;
    taken.result = sql::whole_error(std::string(sql::kKeyTakenError));
    taken.result.key_taken = true;
    answer(std::move(taken));
  }
};

TEST_F(WriteQueueFailures,
       a_stopped_batch_runs_singly_and_only_the_request_stopped_again_is_dropped) {
  send_batch({"a", "slow", "c"});
  refuse(node::write_cancelled());
  answer_ok(0, 5);
  answer_ok(1, 6);
  refuse(node::write_cancelled());
  answer_ok(0, 7);
  answer_ok(1, 8);
  EXPECT_EQ(texts(), (Strings{"!a slow c", "", "a", "slow", "", "c"}));
  EXPECT_EQ(sent(1).key, sent(0).key);
  EXPECT_GT(sent(2).key, sent(1).key);
  ASSERT_EQ(outcomes_.size(), 3U);
  EXPECT_EQ(outcomes_[0].errors + outcomes_[2].errors, 0U);
  EXPECT_TRUE(outcomes_[1].is_dropped);
  EXPECT_EQ(outcomes_[1].first_error, node::write_cancelled().text);
  EXPECT_EQ(outcomes_[1].raft_index, LogIndex{});
  EXPECT_EQ(queue_->status().failed, 1U);
  EXPECT_EQ(queue_->status().requests, 0U);
}

TEST_F(WriteQueueFailures, a_stopped_batch_whose_earlier_copy_was_applied_does_not_run_again) {
  send_batch({"a", "b"});
  refuse({Errc::unknown, "leadership lost"});
  refuse(node::write_cancelled());
  refuse({Errc::not_leader, "not leader"});
  answer_key_taken();
  answer_ok(2, 9);
  EXPECT_EQ(texts(), (Strings{"!a b", "!a b", "", "", "!a b"}));
  EXPECT_EQ(sent_.back(), sent_.front());
  ASSERT_EQ(outcomes_.size(), 2U);
  EXPECT_EQ(outcomes_[1].raft_index, LogIndex{9});
  EXPECT_EQ(queue_->status().failed, 0U);
}

TEST_F(WriteQueueFailures, a_request_in_doubt_fails_only_once_its_fence_is_committed) {
  send_batch({"a"});
  refuse({Errc::unknown, "no response"});
  answer_failed_whole("no room");
  answer_failed_whole("no room for the fence");
  EXPECT_EQ(queue_->status().waits_for, "no room for the fence");
  turns_.run_for(seconds(1));
  EXPECT_TRUE(outcomes_.empty());
  answer_ok(0, 5);
  EXPECT_EQ(texts(), (Strings{"a", "a", "", ""}));
  EXPECT_EQ(sent(3).key, sent(0).key);
  ASSERT_EQ(outcomes_.size(), 1U);
  EXPECT_EQ(outcomes_[0].first_error, "no room");
  EXPECT_FALSE(outcomes_[0].is_dropped);
}

TEST_F(WriteQueueFailures, the_injected_bug_fails_a_request_whose_late_copy_can_still_run) {
  send_batch({"a"});
  refuse({Errc::unknown, "no response"});
  switch_bug_on(bug_named("failed_batch_not_fenced"));
  answer_failed_whole("no room");
  switch_bug_on(Bug::none);
  EXPECT_EQ(texts(), (Strings{"a", "a"}));
  EXPECT_EQ(outcomes_.at(0).first_error, "no room");
}

TEST_F(WriteQueueFailures, a_failed_batch_is_not_split_if_its_late_copy_has_been_applied) {
  send_batch({"a", "b"});
  refuse({Errc::unknown, "no response"});
  answer_failed_whole("no room");
  answer_key_taken();
  answer_ok(2, 9);
  EXPECT_EQ(texts(), (Strings{"!a b", "!a b", "", "!a b"}));
  EXPECT_EQ(outcomes_.size(), 2U);
  EXPECT_EQ(queue_->status().failed, 0U);
}

TEST_F(WriteQueueFailures, a_stored_error_needs_no_second_fence) {
  send_batch({"a"});
  refuse({Errc::unknown, "no response"});
  answer_failed(0, "constraint", 5);
  answer_key_taken();
  answer_failed(0, "constraint", 7);
  EXPECT_EQ(texts(), (Strings{"a", "a", "", "a"}));
  EXPECT_EQ(outcomes_.at(0).first_error, "constraint");
}

TEST_F(WriteQueueFailures, a_full_disk_does_not_delay_a_request_that_was_never_in_doubt) {
  send_batch({"a"});
  refuse(node::write_cancelled());
  answer_failed_whole("no room for the fence");
  EXPECT_TRUE(outcomes_.at(0).is_dropped);
}

TEST_F(WriteQueueFailures, a_batch_in_doubt_is_given_up_once_its_key_may_have_expired) {
  send_batch({"a", "b"});
  refuse({Errc::unknown, "leadership lost"});
  answer_failed_whole(std::string(wire::kMayHaveRun));
  turns_.run_for(seconds(5));
  EXPECT_EQ(texts(), (Strings{"!a b", "!a b"}));
  ASSERT_EQ(outcomes_.size(), 2U);
  EXPECT_TRUE(outcomes_[1].is_dropped);
  EXPECT_EQ(outcomes_[1].first_error, wire::kMayHaveRun);
  EXPECT_EQ(queue_->failures().size(), 2U);
  EXPECT_EQ(queue_->status().requests, 0U);
  ASSERT_EQ(errors_.size(), 1U);
  EXPECT_TRUE(errors_[0].contains(std::to_string(outcomes_[1].sequence))) << errors_[0];
}

TEST_F(WriteQueueFailures, a_fence_whose_key_may_have_expired_lets_no_request_run_again) {
  send_batch({"a", "b"});
  refuse({Errc::unknown, "leadership lost"});
  refuse(node::write_cancelled());
  answer_failed_whole(std::string(wire::kMayHaveRun));
  EXPECT_EQ(texts(), (Strings{"!a b", "!a b", ""}));
  EXPECT_EQ(queue_->status().failed, 2U);
}

TEST_F(WriteQueueFailures, a_batch_that_never_ran_gets_a_new_key_however_long_it_has_waited) {
  committed_ = LogIndex{40};
  send_batch({"a"});
  refuse({Errc::no_leader, "no leader"});
  node::Answer too_old;
  too_old.result.error = wire::kMayHaveRun;
  too_old.raft_index = LogIndex{90};
  answer(std::move(too_old));
  answer_ok(1, 91);
  EXPECT_EQ(wire::earliest_index_of(sent(1).key), LogIndex{41});
  EXPECT_EQ(wire::earliest_index_of(sent(2).key), LogIndex{91});
  ASSERT_EQ(outcomes_.size(), 1U);
  EXPECT_EQ(outcomes_[0].errors, 0U);
  EXPECT_TRUE(errors_.empty());
}

TEST_F(WriteQueueFailures, a_request_that_never_finds_disk_space_is_dropped) {
  send_batch({"big"});
  for (unsigned i = 0; i < WriteQueue::kExecutionFailuresMax(); ++i) {
    EXPECT_EQ(texts().back(), "big");
    refuse(node::as_execution_failure({Errc::no_space, "no space"}));
  }
  EXPECT_EQ(texts().back(), "");
  answer_ok(0, 5);
  ASSERT_EQ(outcomes_.size(), 1U);
  EXPECT_TRUE(outcomes_[0].is_dropped);
  EXPECT_EQ(outcomes_[0].first_error, "no space (rolled back)");
}

TEST_F(WriteQueueFailures, a_request_waits_for_as_long_as_the_leader_takes_no_writes) {
  send_batch({"a"});
  for (unsigned i = 0; i < 3 * WriteQueue::kExecutionFailuresMax(); ++i)
    refuse({Errc::no_space, "disk is full"});
  EXPECT_EQ(texts().back(), "a");
  answer_ok(1, 5);
  EXPECT_EQ(outcomes_.at(0).errors, 0U);
}

TEST_F(WriteQueueFailures, temp_objects_and_attachments_are_not_shared_with_other_requests) {
  send_batch(
      {"attachments(created,temp)", "b", "Create Temp TABLE x(a)", "c", "ATTACH'' AS x", "d"});
  turns_.run_for(seconds(1));
  while (!answers_.empty()) {
    answer_ok(1, 5);
    turns_.run_for(seconds(1));
  }
  EXPECT_EQ(texts(), (Strings{"!attachments(created,temp) b", "Create Temp TABLE x(a)", "c",
                              "ATTACH'' AS x", "d"}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
