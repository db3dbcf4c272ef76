// How a request's position follows from its client's, its reads and its steps.
#include "node/read/read_session.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "node/stream/step_position.h"

namespace lockstep::node {
namespace THIS_FILE {

class ReadSessionTest : public testing::Test {
 protected:
  ReadSession session_at(std::optional<LogIndex> from_client) {
    return {true, from_client, visible_};
  }

  const std::shared_ptr<VisibleIndex> visible_ = std::make_shared<VisibleIndex>(5);
};

TEST_F(ReadSessionTest, only_a_current_result_makes_a_position_known) {
  for (const std::optional<LogIndex> unusable : {std::optional<LogIndex>(), {LogIndex{0}}}) {
    ReadSession session = session_at(unusable);
    session.observe({.index = LogIndex{7}, .is_current = false});
    EXPECT_EQ(session.index_to_await(), std::nullopt);
    EXPECT_EQ(session.for_response(), std::nullopt);
    session.observe({.index = LogIndex{8}, .is_current = true});
    EXPECT_EQ(session.index_to_await(), LogIndex{8});
    EXPECT_EQ(session.for_response(), LogIndex{8});
  }
}

TEST_F(ReadSessionTest, a_position_from_the_future_is_awaited_but_never_returned) {
  ReadSession session = session_at(LogIndex{1000});
  EXPECT_EQ(session.index_to_await(), LogIndex{1000});
  EXPECT_EQ(session.for_response(), LogIndex{5});
  session.observe({.index = LogIndex{6}, .is_current = true});
  EXPECT_EQ(session.index_to_await(), LogIndex{6});
}

TEST_F(ReadSessionTest, the_response_covers_entries_that_are_still_being_applied) {
  const ReadSession session = session_at(LogIndex{3});
  visible_->store(9);
  EXPECT_EQ(session.for_response(), LogIndex{9});
}

TEST_F(ReadSessionTest, a_step_that_may_show_or_make_an_unconfirmed_write_forgets_the_position) {
  const StepReply undecided{.status = StepReply::Status::undecided,
                            .position = Position{.index = LogIndex{6}}};
  for (const StepReply& reply : {StepReply{}, undecided}) {
    ReadSession session = session_at(LogIndex{3});
    observe_step(session, reply);
    EXPECT_EQ(session.index_to_await(), std::nullopt);
    EXPECT_EQ(session.for_response(), std::nullopt);
  }
}

TEST(StepPositionTest, a_position_travels_with_a_reply_and_a_malformed_one_is_ignored) {
  for (const bool is_current : {false, true}) {
    wire::ForwardReply reply;
    put_position(Position{.index = LogIndex{42}, .is_current = is_current}, reply);
    const Position received = position_in(reply).value_or(Position{});
    EXPECT_EQ(received.index, LogIndex{42});
    EXPECT_EQ(received.is_current, is_current);
    for (const char* malformed : {"", "0", "-1", "4x", "18446744073709551616"}) {
      reply.headers.at(0).second = malformed;
      EXPECT_FALSE(position_in(reply)) << malformed;
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
