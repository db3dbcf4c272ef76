#include "client/answer_parser.h"

#include <gtest/gtest.h>

namespace lockstep::client {
namespace THIS_FILE {

const Receiver kNobody;

TEST(AnswerParser, takes_an_answer_in_any_pieces) {
  const std::string plain = "HTTP/1.1 200 OK\r\nX-A: b\r\nContent-Length: 5\r\n\r\nhello";
  const std::string chunked =
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nx-a:  b\r\nTransfer-Encoding: "
      "chunked\r\n\r\n2\r\nhe\r\n3;x=y\r\nllo\r\n0\r\n\r\n";
  for (const std::string& bytes : {plain, chunked}) {
    for (std::size_t first = 0; first < bytes.size(); ++first) {
      for (const std::size_t step : {1U, 7U, 1000U}) {
        AnswerParser parser(kNobody);
        if (first > 0) {
          ASSERT_TRUE(parser.put(bytes.substr(0, first)));
        }
        for (std::size_t at = first; at < bytes.size(); at += step) {
          ASSERT_FALSE(parser.done());
          ASSERT_TRUE(parser.put(bytes.substr(at, step)));
        }
        ASSERT_TRUE(parser.done());
        EXPECT_TRUE(parser.keeps_alive());
        EXPECT_EQ(parser.answer().status, 200U);
        EXPECT_EQ(parser.answer().body, "hello");
        ASSERT_NE(parser.answer().header("x-a"), nullptr);
        EXPECT_EQ(*parser.answer().header("x-a"), "b");
      }
    }
  }
}

// Beast asserts that it sees at least five bytes of a last chunk that it has begun.
TEST(AnswerParser, an_empty_body_may_end_in_pieces_of_any_length) {
  const std::string bytes = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n";
  for (std::size_t step = 1; step <= bytes.size(); ++step) {
    AnswerParser parser(kNobody);
    for (std::size_t at = 0; at < bytes.size(); at += step)
      ASSERT_TRUE(parser.put(bytes.substr(at, step)));
    EXPECT_TRUE(parser.done()) << step;
  }
}

TEST(AnswerParser, without_a_length_the_end_is_that_of_the_connection) {
  AnswerParser parser(kNobody);
  ASSERT_TRUE(parser.put("HTTP/1.0 200 OK\r\n\r\nall"));
  ASSERT_FALSE(parser.done());
  ASSERT_TRUE(parser.end());
  EXPECT_EQ(parser.answer().body, "all");
  EXPECT_FALSE(parser.keeps_alive());
}

TEST(AnswerParser, a_cut_answer_is_none) {
  for (const char* bytes :
       {"", "HTTP/1.1 100 Continue\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhell",
        "HTTP/1.1 2", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n"}) {
    AnswerParser parser(kNobody);
    ASSERT_TRUE(parser.put(bytes));
    const Status end = parser.end();
    ASSERT_FALSE(end) << bytes;
    EXPECT_EQ(end.error().code, Errc::unknown);
  }
}

TEST(AnswerParser, refuses_what_is_no_http) {
  AnswerParser parser(kNobody);
  const Status put = parser.put("SSH-2.0-OpenSSH_9.2p1\r\n\r\n");
  ASSERT_FALSE(put);
  EXPECT_NE(put.error().text.find("does not speak HTTP"), std::string::npos);
}

TEST(AnswerParser, a_receiver_gets_the_body_of_success_alone) {
  std::string taken;
  const Receiver receiver = [&](const Answer& head, std::string_view piece) -> Status {
    EXPECT_EQ(head.announced, 4U);
    taken += piece;
    if (taken == "full") return fail(Errc::no_space, "no room");
    return {};
  };
  AnswerParser failed(receiver);
  ASSERT_TRUE(failed.put("HTTP/1.1 500 X\r\nContent-Length: 4\r\n\r\noops"));
  EXPECT_EQ(failed.answer().body, "oops");
  EXPECT_EQ(taken, "");
  AnswerParser good(receiver);
  const Status put = good.put("HTTP/1.1 200 X\r\nContent-Length: 4\r\n\r\nfull");
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().code, Errc::no_space);
}

}  // namespace THIS_FILE
}  // namespace lockstep::client
