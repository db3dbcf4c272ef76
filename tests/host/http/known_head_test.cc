#include "host/http/known_head.h"

#include <gtest/gtest.h>

#include "host/http/http_parser.h"

namespace lockstep::host {
namespace THIS_FILE {

std::string post(const std::string& target, const std::string& key, const std::string& body) {
  return "POST " + target +
         " HTTP/1.1\r\nHost: a\r\nAuthorization: Basic YTpi\r\nIdempotency-Key: " + key +
         "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

// All that can be learnt of a parser about them.
std::string understood(HttpParser& parser, std::string_view bytes) {
  parser.reset();
  std::string all = std::to_string(parser.put(bytes));
  if (parser.state() == HttpParser::State::refused) return parser.refusal_text();
  if (parser.state() != HttpParser::State::done) return all + " and more";
  const api::Request& request = parser.request();
  all += ' ' + request.method + ' ' + request.target + ' ' + request.body;
  for (const auto& [name, value] : request.headers) all += '\n' + name + '=' + value;
  return all + (parser.keep_alive() ? "" : " closes") + (parser.http_1_0() ? " old" : "");
}

TEST(KnownHead, reads_another_target_key_and_body) {
  const std::string first = post("/db/query", "k1", "[1]");
  HttpParser parser({});
  ASSERT_EQ(parser.put(first), first.size());
  KnownHead known;
  known.learn(first, parser.request());
  const std::string next = post("/db/execute?timings", "another", "[\"a longer one\"]");
  api::Request request;
  EXPECT_EQ(known.read(next.substr(0, next.size() - 1), request), 0u);
  ASSERT_EQ(known.read(next + first, request), next.size());
  EXPECT_EQ(request.method, "POST");
  EXPECT_EQ(request.target, "/db/execute?timings");
  EXPECT_EQ(request.headers,
            (api::Headers{{"authorization", "Basic YTpi"}, {"idempotency-key", "another"}}));
  EXPECT_EQ(request.body, "[\"a longer one\"]");
}

// Any byte in any place, instead of another or beside it, in the request before or in this one.
TEST(KnownHead, what_came_before_never_changes_what_a_request_means) {
  const std::string usual = post("/db/query?a", "k1", "0123456789");
  const auto compare = [](const std::string& before, const std::string& now) {
    HttpParser fresh({});
    HttpParser used({});
    understood(used, before);
    EXPECT_EQ(understood(used, now + now), understood(fresh, now + now)) << before << now;
  };
  for (std::size_t at = 0; at < usual.size() && !HasFailure(); ++at) {
    for (int byte = 0; byte < 256; ++byte) {
      for (const std::size_t replaced : {0u, 1u}) {
        const std::string odd =
            std::string(usual).replace(at, replaced, 1, static_cast<char>(byte));
        compare(usual, odd);
        compare(odd, usual);
        compare(odd, odd);
      }
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
