// The write queue as a noun: when a batch goes, what is in it, what an error does to others, and
// that no answer, late or lost, makes it happen twice or out of order.
#include "api/request/write_queue.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "tests/api/request/write_queue_fixture.h"
#include "wire/joined_command.h"

namespace lockstep::api {
namespace THIS_FILE {

TEST_F(WriteQueueTest, a_batch_goes_when_it_is_full) {
  begin({.batch_size = 3, .timeout = Duration::zero()});
  put({"a"});
  put({"b", "c"});
  turns_.run_for(seconds(3'000));
  EXPECT_TRUE(sent_.empty());
  put({"d"});
  EXPECT_TRUE(sent_.empty()) << "never inside the call";
  put({"e"});
  turns_.run_for(Duration::zero());
  EXPECT_EQ(texts(), Strings{"!a b c d"});
  EXPECT_TRUE(sent(0).no_parse);
}

TEST_F(WriteQueueTest, a_batch_goes_when_its_first_has_waited_long_enough) {
  begin({.timeout = milliseconds(50)});
  put({"a"});
  turns_.run_for(milliseconds(30));
  put({"b"});
  turns_.run_for(milliseconds(19));
  EXPECT_TRUE(sent_.empty());
  turns_.run_for(milliseconds(1));
  EXPECT_EQ(texts(), Strings{"!a b"});
}

TEST_F(WriteQueueTest, a_batch_goes_when_it_is_long_and_one_that_is_longer_goes_alone) {
  begin({.timeout = Duration::zero(), .batch_bytes_max = 300});
  put({std::string(100, 'a')});
  put({"b"});
  turns_.run_for(seconds(1));
  EXPECT_TRUE(sent_.empty());
  put({std::string(400, 'c')});
  turns_.run_for(seconds(1));
  EXPECT_EQ(texts(), Strings{"!" + std::string(100, 'a') + " b"});
  answer_ok(2, 5);
  EXPECT_EQ(texts().back(), std::string(400, 'c'));
}

TEST_F(WriteQueueTest, one_batch_at_a_time_in_the_order_of_their_coming) {
  begin({.batch_size = 2});
  const std::uint64_t first = put({"a"});
  for (const char* text : {"b", "c", "d"}) put({text});
  turns_.run_for(seconds(1));
  EXPECT_EQ(texts(), Strings{"!a b"});
  answer_ok(2, 7);
  EXPECT_EQ(texts(), (Strings{"!a b", "!c d"}));
  answer_ok(2, 8);
  ASSERT_EQ(outcomes_.size(), 4u);
  for (std::size_t i = 0; i < 4; ++i) {
    EXPECT_EQ(outcomes_[i].sequence, first + i);
    EXPECT_EQ(outcomes_[i].raft_index, LogIndex{7 + i / 2});
    EXPECT_EQ(outcomes_[i].errors, 0u);
  }
  EXPECT_EQ(queue_->status().last_sequence, first + 3);
  EXPECT_EQ(queue_->status().requests, 0u);
  EXPECT_EQ(queue_->status().bytes, 0u);
  EXPECT_EQ(queue_->status().batches, 2u);
}

TEST_F(WriteQueueTest, sequence_numbers_are_nanoseconds_at_first) {
  begin();
  const std::uint64_t first = put({"a"});
  EXPECT_EQ(first, 1'700'000'000'000'000'001u);
  EXPECT_EQ(put({"b"}), first + 1);
}

TEST_F(WriteQueueTest, each_batch_has_a_key_and_keeps_it_until_its_fate_is_known) {
  begin({.batch_size = 1});
  put({"a"});
  put({"b"});
  turns_.run_for(Duration::zero());
  answer(fail(Errc::unknown, "who knows"));
  EXPECT_EQ(queue_->status().waits_for, "who knows");
  EXPECT_EQ(sent_.size(), 1u);
  turns_.run_for(milliseconds(50));
  answer(fail(Errc::not_leader, "not leader"));
  turns_.run_for(seconds(1));
  answer_ok(1, 3);
  EXPECT_EQ(texts(), (Strings{"a", "a", "a", "b"}));
  EXPECT_EQ(sent(0).key, wire::indexed_key("q", LogIndex{1}));
  EXPECT_EQ(sent(2).key, sent(0).key);
  EXPECT_EQ(sent(3).key, wire::indexed_key("q", LogIndex{2}));
  EXPECT_EQ(queue_->status().retries, 2u);
  EXPECT_EQ(queue_->status().waits_for, "");
}

// The third statement fails: nothing of the batch has happened, and the others are done without it.
TEST_F(WriteQueueTest, who_fails_does_it_alone) {
  begin();
  const std::uint64_t first = put({"a", "b"});
  put({"c", "bad"});
  put({"d"});
  put({"e"});
  turns_.run_for(seconds(1));
  answer_failed(3, "no such table", 4);
  EXPECT_TRUE(outcomes_.empty());
  answer_ok(2, 5);
  answer_failed(1, "no such table", 6);
  answer_ok(2, 7);
  EXPECT_EQ(texts(), (Strings{"!a b c bad d e", "a b", "c bad", "!d e"}));
  ASSERT_EQ(outcomes_.size(), 4u);
  EXPECT_EQ(outcomes_[0].errors + outcomes_[2].errors + outcomes_[3].errors, 0u);
  EXPECT_EQ(outcomes_[1].errors, 1u);
  EXPECT_EQ(outcomes_[1].first_error, "no such table");
  ASSERT_EQ(queue_->failures().size(), 1u);
  EXPECT_EQ(queue_->failures().front().sequence, first + 1);
  EXPECT_EQ(queue_->failures().front().raft_index, LogIndex{6});
  EXPECT_EQ(queue_->status().failed, 1u);
  EXPECT_EQ(queue_->status().written, 4u);
}

// A client that sends nothing but nonsense: others wait, but not for a log that grows by all of it
// with each.
TEST_F(WriteQueueTest, many_that_fail_are_not_sent_again_and_again) {
  begin({.batch_size = 256, .timeout = Duration::zero()});
  for (int i = 0; i < 256; ++i) put({"x"});
  turns_.run_for(Duration::zero());
  while (!answers_.empty()) answer_failed(0, "no such table", 1);
  EXPECT_EQ(outcomes_.size(), 256u);
  std::size_t statements = 0;
  for (std::size_t i = 0; i < sent_.size(); ++i) statements += sent(i).statements.size();
  EXPECT_LE(statements, 4 * 256u);
}

TEST_F(WriteQueueTest, who_could_take_back_what_others_did_goes_alone) {
  begin({.batch_size = 8, .timeout = Duration::zero()});
  for (const char* text : {"a", "b", "SavePoint s", "c", "ROLLBACK TO s", "d", "pragma x", "e"})
    put({text});
  turns_.run_for(Duration::zero());
  while (!answers_.empty()) answer_ok(1, 1);
  put({});
  turns_.run_for(Duration::zero());
  while (!answers_.empty()) answer_ok(1, 1);
  EXPECT_EQ(texts(), (Strings{"!a b", "SavePoint s", "c", "ROLLBACK TO s", "d", "pragma x", "!e"}));
}

TEST_F(WriteQueueTest, where_the_whole_fails_the_culprit_is_looked_for) {
  begin();
  for (const char* text : {"a", "b", "bad", "d"}) put({text});
  turns_.run_for(seconds(1));
  answer_failed_whole("disallowed pragma");
  answer_ok(2, 1);
  answer_failed_whole("disallowed pragma");
  answer_failed_whole("disallowed pragma");
  answer_ok(1, 2);
  EXPECT_EQ(texts(), (Strings{"!a b bad d", "!a b", "!bad d", "bad", "d"}));
  ASSERT_EQ(outcomes_.size(), 4u);
  EXPECT_EQ(outcomes_[2].first_error, "disallowed pragma");
  EXPECT_EQ(outcomes_[3].errors, 0u);
}

TEST_F(WriteQueueTest, alone_a_request_is_a_transaction_if_it_or_the_queue_says_so) {
  begin({.batch_size = 1});
  put({"a"});
  put({"b"}, true);
  turns_.run_for(Duration::zero());
  answer_ok(1, 1);
  answer_ok(1, 2);
  EXPECT_EQ(texts(), (Strings{"a", "!b"}));
  queue_->detach();
  begin({.batch_size = 1, .transaction = true});
  put({"c"});
  turns_.run_for(Duration::zero());
  EXPECT_EQ(texts().back(), "!c");
}

TEST_F(WriteQueueTest, a_full_queue_says_so) {
  begin({.capacity = 2, .bytes_max = 1'000});
  EXPECT_FALSE(queue_->refuses(5'000)) << "alone it fits";
  put({"a"});
  EXPECT_EQ(queue_->refuses(5'000)->code, Errc::busy);
  EXPECT_FALSE(queue_->refuses(10));
  put({"b"});
  EXPECT_EQ(queue_->refuses(10)->text,
            "the write queue is full: 2 requests are queued (-write-queue-capacity); retry later");
  // It goes at once, though a batch may be longer.
  turns_.run_for(Duration::zero());
  EXPECT_FALSE(queue_->refuses(10));
  EXPECT_EQ(queue_->refuses(5'000)->code, Errc::busy);
  answer_ok(2, 1);
  EXPECT_FALSE(queue_->refuses(5'000));
}

TEST_F(WriteQueueTest, who_asks_for_nothing_has_all_before_it_written_at_once) {
  begin({.timeout = Duration::zero()});
  put({});
  turns_.run_for(Duration::zero());
  EXPECT_TRUE(sent_.empty());
  ASSERT_EQ(outcomes_.size(), 1u);
  EXPECT_EQ(outcomes_[0].raft_index, LogIndex{});
  put({"a"});
  put({});
  turns_.run_for(Duration::zero());
  EXPECT_EQ(texts(), Strings{"!a"});
  answer_ok(1, 9);
  EXPECT_EQ(outcomes_.size(), 3u);
  put({"b"});
  turns_.run_for(seconds(9));
  EXPECT_EQ(sent_.size(), 1u);
}

TEST_F(WriteQueueTest, closed_it_writes_what_it_has_and_says_when_it_is_empty) {
  begin({.timeout = Duration::zero()});
  put({"a"});
  bool is_empty = false;
  queue_->close([&is_empty] { is_empty = true; });
  EXPECT_EQ(queue_->refuses(1)->code, Errc::out_of_service);
  turns_.run_for(seconds(1));
  EXPECT_EQ(texts(), Strings{"a"});
  EXPECT_FALSE(is_empty);
  answer(fail(Errc::no_leader, "leader not found"));
  turns_.run_for(seconds(1));
  answer_ok(1, 1);
  EXPECT_TRUE(is_empty);
  EXPECT_EQ(outcomes_.size(), 1u);
}

TEST_F(WriteQueueTest, closed_and_empty_it_says_so_in_a_later_turn) {
  begin();
  int told = 0;
  queue_->close([&told] { ++told; });
  EXPECT_EQ(told, 0);
  turns_.run_for(seconds(1));
  EXPECT_EQ(told, 1);
}

// The node is opened again: nobody is there to be told, but what was taken is written, once.
TEST_F(WriteQueueTest, it_goes_on_with_another_node) {
  begin({.batch_size = 1});
  put({"a"});
  put({"b"});
  turns_.run_for(Duration::zero());
  queue_->detach();
  answer_ok(1, 1);  // by the node that is gone
  turns_.run_for(seconds(1));
  EXPECT_EQ(texts(), Strings{"a"});
  attach();
  turns_.run_for(Duration::zero());
  EXPECT_EQ(texts(), (Strings{"a", "a"}));
  EXPECT_EQ(sent(1).key, sent(0).key);
  answer_ok(1, 1);
  answer_ok(1, 2);
  EXPECT_EQ(texts(), (Strings{"a", "a", "b"}));
  EXPECT_TRUE(outcomes_.empty());
  EXPECT_EQ(queue_->status().written, 2u);
}

TEST_F(WriteQueueTest, it_remembers_the_newest_failures) {
  begin({.batch_size = 1});
  std::uint64_t last = 0;
  for (std::size_t i = 0; i < WriteQueue::kFailuresMax + 5; ++i) {
    last = put({"bad"});
    turns_.run_for(Duration::zero());
    answer_failed(0, std::string(2'000, 'e'), i + 1);
  }
  EXPECT_EQ(queue_->failures().size(), WriteQueue::kFailuresMax);
  EXPECT_EQ(queue_->failures().back().sequence, last);
  EXPECT_EQ(queue_->failures().back().first_error.size(), WriteQueue::kErrorBytesMax());
  EXPECT_EQ(queue_->status().failed, WriteQueue::kFailuresMax + 5);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
