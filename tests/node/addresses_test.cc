// One name is one node: where it is heeded, and from when on somewhere else.
#include "node/transport/addresses.h"

#include <gtest/gtest.h>

namespace lockstep::node {
namespace THIS_FILE {

const NodeId kNode{"n2"};

class Addresses : public testing::Test {
 protected:
  Addresses() { move_in_log("old"); }
  void move_in_log(const std::string& address) { members_.put({kNode, address, true}); }
  bool note(int at_ms, const std::string& address) {
    return book_.note(TimePoint{} + seconds(100) + milliseconds(at_ms), kNode, address, members_,
                      std::nullopt);
  }
  std::string found() { return book_.find(kNode, members_); }

  raft::Membership members_;
  AddressBook book_;
};

TEST_F(Addresses, what_the_log_says_counts_until_a_node_is_heard) {
  EXPECT_EQ(found(), "old");
  EXPECT_TRUE(note(0, "new"));
  EXPECT_EQ(found(), "new");
}

TEST_F(Addresses, copy_is_not_heeded_while_the_one_in_the_log_answers) {
  for (int at = 0; at <= 20'000; at += 1000) {
    EXPECT_TRUE(note(at, "old"));
    EXPECT_FALSE(note(at + 500, "copy"));
    EXPECT_EQ(found(), "old");
  }
}

TEST_F(Addresses, copy_that_was_heard_first_yields_to_the_one_in_the_log) {
  EXPECT_TRUE(note(0, "copy"));
  EXPECT_TRUE(note(100, "old"));
  EXPECT_FALSE(note(200, "copy"));
  EXPECT_EQ(found(), "old");
}

TEST_F(Addresses, who_has_moved_is_heeded_once_the_old_place_is_silent) {
  EXPECT_TRUE(note(0, "old"));
  EXPECT_FALSE(note(2999, "new"));
  EXPECT_TRUE(note(3000, "new"));
  EXPECT_EQ(found(), "new");
}

TEST_F(Addresses, who_has_moved_is_heeded_at_once_when_the_log_says_so) {
  EXPECT_TRUE(note(0, "old"));
  EXPECT_FALSE(note(10, "new"));
  move_in_log("new");
  EXPECT_TRUE(note(20, "new"));
  EXPECT_FALSE(note(30, "old"));
  EXPECT_EQ(found(), "new");
}

TEST_F(Addresses, two_copies_elsewhere_are_not_heeded_both) {
  EXPECT_TRUE(note(0, "one"));
  EXPECT_FALSE(note(1000, "two"));
  EXPECT_TRUE(note(2000, "one"));
  EXPECT_FALSE(note(4000, "two"));
  EXPECT_TRUE(note(5000, "two")) << "one is silent";
}

TEST_F(Addresses, who_is_no_member_may_speak_from_anywhere) {
  members_.remove(kNode);
  EXPECT_TRUE(note(0, "one"));
  EXPECT_TRUE(note(1, "two"));
  EXPECT_EQ(found(), "two");
}

TEST_F(Addresses, a_joining_node_evicts_other_peers_but_never_the_leader) {
  members_.remove(kNode);
  ASSERT_TRUE(note(0, "leader"));
  for (int number = 1; number <= 100; ++number) {
    const std::string name = "peer" + std::to_string(number);
    book_.note(TimePoint{} + seconds(100 + number), NodeId{name}, name, members_, kNode);
  }
  EXPECT_EQ(found(), "leader");
  EXPECT_EQ(book_.find(NodeId{"peer36"}, members_), "");
  EXPECT_EQ(book_.find(NodeId{"peer37"}, members_), "peer37");
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
