#include "sim/plan/message_pick.h"

#include <gtest/gtest.h>

#include "wire/frames.h"

namespace lockstep::sim {
namespace THIS_FILE {

std::string frame_of(wire::FrameBody body) {
  return wire::encode_frame(
      {.from = {"n1"}, .to = {"n2"}, .body = std::move(body), .reply_to = "n1:4002"});
}

std::string acknowledgement(std::uint64_t term, std::uint64_t index) {
  return frame_of(
      raft::Message{{"n1"}, {"n2"}, {term}, raft::AppendReply{.success = true, .match = {index}}});
}

TEST(MessagePick, takes_the_nth_that_fits_and_no_other) {
  MessagePick pick{.type = "append-reply", .term = 3, .index = 10, .nth = 2};
  EXPECT_FALSE(pick.take(acknowledgement(3, 10))) << "the first";
  EXPECT_FALSE(pick.take(acknowledgement(3, 9)));
  EXPECT_FALSE(pick.take(acknowledgement(4, 11)));
  EXPECT_FALSE(pick.take(frame_of(wire::ReadAsk{1})));
  EXPECT_FALSE(pick.take("no frame"));
  EXPECT_EQ(pick.take(acknowledgement(3, 12)), "append-reply to n2, term 3, index 12");
  EXPECT_FALSE(pick.take(acknowledgement(3, 12)));
}

TEST(MessagePick, knows_messages_that_have_no_term) {
  MessagePick pick{.type = "read"};
  EXPECT_FALSE(pick.take(acknowledgement(1, 1)));
  EXPECT_FALSE(pick.take(frame_of(wire::ProbeAsk{1})));
  EXPECT_EQ(pick.take(frame_of(wire::ReadAsk{1})), "read to n2");
}

TEST(MessagePick, refuses_what_can_never_come) {
  EXPECT_TRUE((MessagePick{.type = "vote", .term = 2}.check()));
  EXPECT_FALSE((MessagePick{.type = "gossip"}.check()));
  EXPECT_FALSE((MessagePick{.type = "forward", .term = 2}.check()));
  EXPECT_FALSE((MessagePick{.type = "vote", .nth = 0}.check()));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
