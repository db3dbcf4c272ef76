#include "host/curl/curl_client.h"

#include <gtest/gtest.h>

#include <thread>

#include "host/curl/curl_library.h"
#include "tests/small_server.h"

namespace lockstep::host {
namespace THIS_FILE {

CurlRequest request_to(const HostPort& server, const std::string& path = "/") {
  CurlRequest request;
  request.url = "http://127.0.0.1:" + std::to_string(server.port) + path;
  return request;
}

// Accepts connections in the kernel and never responds.
struct SilentServer {
  SilentServer() { ::listen(socket, 4); }
  ~SilentServer() { ::close(socket); }
  HostPort address;
  int socket = loopback_socket(address);
};

TEST(CurlClient, sends_headers_and_body_and_reuses_the_connection) {
  SmallServer server([](auto&) { return SmallServer::answer(201, "made", "ETag:  \"x\" \r\n"); });
  const auto client = CurlClient::open().value();
  CurlRequest post = request_to(server.address(), "/a/../b?c=%2F");
  post.method = "POST";
  post.headers = {{"X-Token", "t"}};
  post.body = std::string_view("a\0b", 3);
  const CurlResponse response = client->send(post).value();
  EXPECT_EQ(response.status, 201u);
  EXPECT_EQ(response.body, "made");
  EXPECT_EQ(response.header("etag"), "\"x\"");
  ASSERT_TRUE(client->send(request_to(server.address())));

  const auto asked = server.asked();
  EXPECT_EQ(asked[0].line(), "POST /a/../b?c=%2F HTTP/1.1");
  EXPECT_TRUE(asked[0].head.contains("X-Token: t\r\n"));
  EXPECT_EQ(asked[0].body, post.body);
  EXPECT_EQ(asked[1].line(), "GET / HTTP/1.1");
  EXPECT_FALSE(asked[1].head.contains("X-Token"));
  EXPECT_EQ(server.connections(), 1);
}

TEST(CurlClient, streams_only_successful_bodies_and_bounds_the_others) {
  SmallServer server([](auto& asked) {
    return SmallServer::answer(asked.line().contains("/bad") ? 500 : 200, "0123456789");
  });
  const auto client = CurlClient::open().value();
  CurlRequest good = request_to(server.address());
  CurlRequest bad = request_to(server.address(), "/bad");
  good.max_body_bytes = bad.max_body_bytes = 4;
  EXPECT_FALSE(client->send(good));

  std::string streamed;
  good.on_body = bad.on_body = [&](std::string_view piece) {
    streamed += piece;
    return Status{};
  };
  EXPECT_EQ(client->send(bad)->body, "0123");
  EXPECT_EQ(client->send(good)->body, "");
  EXPECT_EQ(streamed, "0123456789");
}

TEST(CurlClient, times_out_without_quoting_the_url) {
  const SilentServer server;
  CurlRequest request = request_to(server.address, "/secret");
  request.timeout = milliseconds(20);
  const Error error = CurlClient::open().value()->send(request).error();
  EXPECT_EQ(error.code, Errc::timeout);
  EXPECT_FALSE(error.text.contains("secret"));
}

TEST(CurlClient, cancel_ends_a_request_that_has_no_timeout) {
  const SilentServer server;
  const auto client = CurlClient::open().value();
  CurlRequest request = request_to(server.address);
  request.timeout = {};
  const std::jthread canceller([&] {
    std::this_thread::sleep_for(milliseconds(20));
    client->cancel();
  });
  EXPECT_EQ(client->send(request).error().code, Errc::cancelled);
  EXPECT_FALSE(client->sleep(seconds(1000)));
}

TEST(CurlClient, refuses_other_schemes_and_line_breaks_in_headers) {
  const auto client = CurlClient::open().value();
  CurlRequest request = request_to(dead_address());
  request.headers = {{"A", "b\r\nC: d"}};
  EXPECT_EQ(client->send(request).error().code, Errc::invalid);
  request.headers = {};
  request.url = "file:///dev/null";
  EXPECT_EQ(client->send(request).error().code, Errc::invalid);
}

TEST(CurlLibrary, a_missing_library_names_the_package) {
  EXPECT_TRUE(CurlLibrary::load("libcurl-absent.so").error().text.contains("libcurl4"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
