#include "host/http/http_parser.h"

#include <gtest/gtest.h>

namespace lockstep::host {
namespace THIS_FILE {

constexpr HttpLimits kLimits{.header_bytes_max = 8192, .body_bytes_max = 1u << 20};

// Feeds `bytes` as a connection would: what was not taken comes again, with more behind it.
void feed(HttpParser& parser, std::string_view bytes, std::size_t piece = 4096) {
  std::string unused;
  while (!bytes.empty() && parser.state() != HttpParser::State::refused &&
         parser.state() != HttpParser::State::done) {
    unused += bytes.substr(0, piece);
    bytes.remove_prefix(std::min(piece, bytes.size()));
    unused.erase(0, parser.put(unused));
  }
}

// 0: not refused.
unsigned refusal_of(std::string_view bytes) {
  HttpParser parser(kLimits);
  feed(parser, bytes);
  return parser.state() == HttpParser::State::refused ? parser.refusal_status() : 0;
}

std::string post(std::string_view headers, std::string_view body = "0\r\n\r\n") {
  return "POST / HTTP/1.1\r\nHost: a\r\n" + std::string(headers) + "\r\n" + std::string(body);
}

TEST(HttpParser, what_is_not_framed_for_certain_is_refused) {
  EXPECT_EQ(refusal_of(post("Transfer-Encoding: chunked\r\n")), 0u);
  EXPECT_EQ(refusal_of(post("Transfer-Encoding: CHUNKED \r\n")), 0u);
  for (const std::string_view coding :
       {"xchunked", "gzip", "\"chunked\"", "chunked;q=1", "chunked, identity", "identity",
        "gzip, chunked", "chunked, chunked", ",chunked", ""}) {
    const std::string field = "Transfer-Encoding: " + std::string(coding) + "\r\n";
    EXPECT_EQ(refusal_of(post(field)), 501u) << coding;
    // Whoever goes by the length would find another request in the body.
    EXPECT_EQ(refusal_of(post(field + "Content-Length: 5\r\n")), 501u) << coding;
    EXPECT_NE(refusal_of(post("Content-Length: 5\r\n" + field)), 0u) << coding;
  }
  EXPECT_EQ(refusal_of(post("Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n")), 501u);
  EXPECT_EQ(refusal_of(post("Transfer-Encoding: chunked\r\nContent-Length: 5\r\n")), 400u);
  EXPECT_EQ(refusal_of("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"), 400u);
}

TEST(HttpParser, a_request_names_one_host) {
  EXPECT_EQ(refusal_of("GET / HTTP/1.1\r\n\r\n"), 400u);
  EXPECT_EQ(refusal_of("GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n"), 400u);
  EXPECT_EQ(refusal_of("GET / HTTP/1.0\r\nHost: a\r\nHost: b\r\n\r\n"), 400u);
  for (const std::string_view host : {"a b", "a/b", "a, b", "a\xff", "user@a"})
    EXPECT_EQ(refusal_of("GET / HTTP/1.1\r\nHost: " + std::string(host) + "\r\n\r\n"), 400u)
        << host;
  for (const std::string_view host : {"", "a:4001", "[::1]:4001", "a_b.c-d~e", "a,b", "%41"})
    EXPECT_EQ(refusal_of("GET / HTTP/1.1\r\nHost: " + std::string(host) + "\r\n\r\n"), 0u) << host;
  EXPECT_EQ(refusal_of("GET / HTTP/1.0\r\n\r\n"), 0u);
}

TEST(HttpParser, an_absolute_target_loses_its_scheme_and_host) {
  const std::pair<std::string, std::string> targets[] = {{"http://a:1/status?x", "/status?x"},
                                                         {"HTTP://A/Status", "/Status"},
                                                         {"Https://a", "/"},
                                                         {"http://a?q=/db", "/?q=/db"}};
  for (const auto& [sent, target] : targets) {
    HttpParser parser(kLimits);
    feed(parser, "GET " + sent + " HTTP/1.1\r\nHost: a\r\n\r\n");
    EXPECT_EQ(parser.request().target, target);
  }
}

TEST(HttpParser, expectations_but_one_are_refused_with_or_without_a_body) {
  EXPECT_EQ(refusal_of(post("Expect: 100-Continue\r\nContent-Length: 5\r\n")), 0u);
  EXPECT_EQ(refusal_of(post("Expect: tea\r\nContent-Length: 5\r\n")), 417u);
  EXPECT_EQ(refusal_of(post("Expect: tea\r\n", "")), 417u);
  EXPECT_EQ(refusal_of(post("Expect: 100-continue\r\nExpect: tea\r\n", "")), 417u);
}

// Neither is of any use, and the whole of each would have to be kept.
TEST(HttpParser, lines_between_chunks_are_bounded) {
  const std::string chunked = post("Transfer-Encoding: chunked\r\n", "");
  const std::string endless(100'000, 'a');
  EXPECT_EQ(refusal_of(chunked + "1;" + endless), 400u);
  EXPECT_EQ(refusal_of(chunked + "1\r\nx\r\n0\r\nX: " + endless), 431u);
  EXPECT_EQ(refusal_of(chunked + std::string(100'000, '0')), 400u);
  std::string trailers = chunked + "0\r\n";
  for (int i = 0; i < 20'000; ++i) trailers += "X: abc\r\n";
  EXPECT_EQ(refusal_of(trailers), 431u);
}

TEST(HttpParser, chunks_of_any_length_pass_in_pieces_of_any_length) {
  std::string bytes = post("Transfer-Encoding: chunked\r\n", "");
  for (int i = 0; i < 3000; ++i) bytes += "1;name=value\r\na\r\n4\r\nbcde\r\n";
  bytes += "fffff\r\n";  // longer than what may be kept between chunks
  HttpParser parser({.header_bytes_max = 8192, .body_bytes_max = 4u << 20});
  feed(parser, bytes + std::string(0xfffff, 'f') + "\r\n0\r\n\r\n", 200'000);
  ASSERT_EQ(parser.state(), HttpParser::State::done);
  EXPECT_EQ(parser.request().body.size(), 3000u * 5 + 0xfffff);
}

// To copy megabytes into new pages would be a long turn.
TEST(HttpParser, a_long_body_moves_only_while_it_is_short) {
  HttpParser parser({.header_bytes_max = 8192, .body_bytes_max = 16u << 20});
  const std::string part(1u << 20, 'x');
  feed(parser, post("Content-Length: 8388608\r\n", "") + part, 100'000);
  const char* const place = parser.request().body.data();
  for (int i = 1; i < 8; ++i) feed(parser, part, 100'000);
  ASSERT_EQ(parser.state(), HttpParser::State::done);
  EXPECT_EQ(static_cast<const void*>(parser.request().body.data()), place);
}

// Beast asserts that it sees at least five bytes of a last chunk that it has begun.
TEST(HttpParser, an_empty_body_may_end_in_pieces_of_any_length) {
  const std::string request = post("Transfer-Encoding: chunked\r\n");
  for (std::size_t piece = 1; piece <= request.size(); ++piece) {
    HttpParser parser(kLimits);
    feed(parser, request, piece);
    EXPECT_EQ(parser.state(), HttpParser::State::done) << piece;
  }
}

TEST(HttpParser, trailers_are_no_headers) {
  HttpParser parser(kLimits);
  feed(parser, post("Transfer-Encoding: chunked\r\n",
                    "1\r\na\r\n0\r\nContent-Type: text/plain\r\nHost: b\r\n\r\n"));
  ASSERT_EQ(parser.state(), HttpParser::State::done);
  EXPECT_TRUE(parser.request().headers.empty());
}

TEST(HttpParser, an_upgrade_to_websocket_is_refused_and_any_other_is_ignored) {
  EXPECT_EQ(refusal_of(post("Connection: Upgrade\r\nUpgrade: websocket\r\n", "")), 400u);
  EXPECT_EQ(refusal_of(post("Upgrade: h2c, WebSocket\r\n", "")), 400u);
  EXPECT_EQ(refusal_of(post("Connection: Upgrade\r\nUpgrade: h2c\r\n", "")), 0u);
  EXPECT_EQ(refusal_of(post("Connection: Upgrade\r\nUpgrade:\r\n", "")), 0u);
}

TEST(HttpParser, many_short_headers_take_no_more_memory_than_their_bytes) {
  std::string unknown;
  std::string heeded;
  for (int i = 0; i < 300; ++i) {
    unknown += "a:\r\n";
    heeded += "X-Request-Id:\r\n";
  }
  HttpParser parser(kLimits);
  feed(parser, post(unknown + "CONTENT-type: a\r\n", ""));
  ASSERT_EQ(parser.state(), HttpParser::State::done);
  EXPECT_EQ(parser.request().headers, (api::Headers{{"content-type", "a"}}));
  EXPECT_EQ(refusal_of(post(heeded, "")), 431u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
