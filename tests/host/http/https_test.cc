// The HTTP server over TLS, with clients on threads of their own: what it serves is what it serves
// in the clear, and whoever does not get that far takes nothing from others.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <thread>

#include "client/nodes.h"
#include "host/net/http_probe.h"
#include "host/net/https_client.h"
#include "tests/certificates.h"
#include "tests/host/support/http_fixture.h"

namespace lockstep::host {
namespace THIS_FILE {

const client::Patience kPatience{.silence = seconds(10)};

class HttpsTest : public HttpServerTest {
 protected:
  HttpsTest() {
    certificates_.make("node");
    certificates_.make("client");
    files_ = {.name = "TLS for clients",
              .settings = {.side = tls::Side::server,
                           .cert_file = certificates_.cert("node"),
                           .key_file = certificates_.key("node"),
                           .ca_file = certificates_.ca(),
                           .verify = false,
                           .speaks_http = true}};
    options_.body_bytes_max = 64u << 20;
  }
  void serve_https() {
    auto opened = Credentials::open(log_, files_);
    ASSERT_TRUE(opened) << opened.error().text;
    credentials_ = *opened;
    serve();
  }
  // A client that believes `ca`, and shows the certificate of that name.
  std::shared_ptr<const tls::Context> client(const std::string& ca, const std::string& name = "") {
    tls::Settings settings{.side = tls::Side::client, .ca_file = ca, .speaks_http = true};
    if (!name.empty()) {
      settings.cert_file = certificates_.cert(name);
      settings.key_file = certificates_.key(name);
    }
    return *tls::Context::open(settings);
  }
  [[nodiscard]] HostPort address() const { return {"127.0.0.1", port_}; }
  // A handshake fails on a thread of its own: its client may know before the loop does.
  bool comes_to_log(const std::string& text) {
    return until([&] { return log_.contains(text); });
  }
  // What another node is told.
  ProbeResult probe(tls::Settings settings) {
    HttpsClient https(loop_, std::move(settings));
    std::optional<ProbeResult> result;
    http_probe(loop_, address(), {.path = "/status", .https = &https}, seconds(5),
               [&](ProbeResult answer) { result = std::move(answer); });
    EXPECT_TRUE(until([&] { return result.has_value(); }));
    return result.value_or(ProbeResult{});
  }
  // Runs the loop while `work` runs on a thread of its own.
  template <class Work>
  auto meanwhile(Work work) {
    auto result = std::async(std::launch::async, std::move(work));
    EXPECT_TRUE(until([&] { return result.wait_for(seconds(0)) == std::future_status::ready; }));
    return result.get();
  }
  // The answer's body, or why there is none.
  std::string ask_once(const std::shared_ptr<const tls::Context>& context) {
    return meanwhile([&]() -> std::string {
      auto connection = client::HttpConnection::open(address(), kPatience, context);
      if (!connection) return connection.error().text;
      const auto answer = connection->exchange({.method = "POST", .body = "hello"}, kPatience);
      return answer ? answer->body : answer.error().text;
    });
  }

  Certificates certificates_;
  Credentials::Files files_;
};

TEST_F(HttpsTest, one_connection_serves_many_requests) {
  serve_https();
  const auto context = client(certificates_.ca());
  const int good = meanwhile([&] {
    auto connection = client::HttpConnection::open(address(), kPatience, context);
    int answers = 0;
    for (int i = 0; connection && connection->usable() && i < 50; ++i) {
      const std::string body(static_cast<std::size_t>(i) * 1000, 'x');
      const auto answer = connection->exchange({.method = "POST", .body = body}, kPatience);
      if (answer && answer->body == body) ++answers;
    }
    return answers;
  });
  EXPECT_EQ(good, 50);
  EXPECT_EQ(server_->requests(), 50u);
  EXPECT_EQ(server_->failed_handshakes(), 0u);
}

TEST_F(HttpsTest, long_requests_and_answers_arrive_whole) {
  serve_https();
  const auto context = client(certificates_.ca());
  std::string body(20u << 20, 'x');
  for (std::size_t i = 0; i < body.size(); i += 1000) body[i] = static_cast<char>('a' + i % 23);
  EXPECT_TRUE(meanwhile([&] {
    auto connection = client::HttpConnection::open(address(), kPatience, context);
    const auto answer = connection->exchange({.method = "POST", .body = body}, kPatience);
    return answer && answer->body == body;
  }));
}

TEST_F(HttpsTest, an_answer_in_pieces_goes_out_while_it_is_made) {
  hold_ = true;
  serve_https();
  const auto context = client(certificates_.ca());
  constexpr std::size_t kPieces = 200;
  const std::string piece(50'000, 'x');
  auto got = std::async(std::launch::async, [&] {
    auto connection = client::HttpConnection::open(address(), kPatience, context);
    const auto answer = connection->exchange({}, kPatience);
    return answer ? answer->body.size() : 0;
  });
  ASSERT_TRUE(until([&] { return !held_.empty(); }));
  const auto outlet = held_[0].outlet();
  auto made = std::async(std::launch::async, [&] {
    outlet->begin({.status = 200, .headers = {}, .body = ""});
    for (std::size_t i = 0; i < kPieces; ++i)
      if (!outlet->put(piece)) return false;
    return true;
  });
  ASSERT_TRUE(until([&] { return made.wait_for(seconds(0)) == std::future_status::ready; }));
  EXPECT_TRUE(made.get());
  held_[0].answer({.status = 200, .headers = {}, .body = "rest"});
  ASSERT_TRUE(until([&] { return got.wait_for(seconds(0)) == std::future_status::ready; }));
  EXPECT_EQ(got.get(), kPieces * piece.size() + 4);
}

// Ten times as many as may be in a handshake at a time.
TEST_F(HttpsTest, who_stops_in_the_middle_of_a_handshake_costs_nobody_else_anything) {
  options_.connections_max = 64;
  serve_https();
  const auto context = client(certificates_.ca());
  std::vector<std::unique_ptr<TcpClient>> silent;
  for (int i = 0; i < 40; ++i) {
    silent.push_back(std::make_unique<TcpClient>(port_));
    if (i % 2 == 0) silent.back()->send(loop_, "\x16\x03\x01");
  }
  for (int i = 0; i < 3; ++i) EXPECT_EQ(ask_once(context), "hello");
  EXPECT_TRUE(until([&] { return silent.front()->closed(); }));
  EXPECT_TRUE(comes_to_log("too many TLS handshakes are in progress"));
  EXPECT_TRUE(until([&] { return server_->connections() == 0; }));
}

// Its handshake takes a while, as over a long way, in which somebody else begins many.
TEST_F(HttpsTest, a_client_at_another_address_keeps_its_place) {
  options_.connections_max = 64;
  serve_https();
  const int far = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in place{.sin_family = AF_INET, .sin_port = 0, .sin_addr = {}, .sin_zero = {}};
  place.sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1);
  ASSERT_EQ(::bind(far, reinterpret_cast<const sockaddr*>(&place), sizeof place), 0);
  place.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  place.sin_port = htons(port_);
  ASSERT_EQ(::connect(far, reinterpret_cast<const sockaddr*>(&place), sizeof place), 0);
  ASSERT_EQ(::fcntl(far, F_SETFL, O_NONBLOCK), 0);
  {
    using State = tls::Channel::State;
    tls::Channel channel(client(certificates_.ca()), far, "localhost");
    ASSERT_EQ(channel.handshake().state, State::wants_read);
    pollfd answer{.fd = far, .events = POLLIN, .revents = 0};
    ASSERT_TRUE(until([&] { return ::poll(&answer, 1, 0) == 1; }));
    std::vector<std::unique_ptr<TcpClient>> others;
    for (int i = 0; i < 20; ++i) {
      others.push_back(std::make_unique<TcpClient>(port_));
      EXPECT_TRUE(others.back()->send(loop_, "\x16\x03\x01"));
    }
    EXPECT_TRUE(until([&] { return others.front()->closed(); }));
    EXPECT_TRUE(until([&] { return channel.handshake().state != State::wants_read; }));
    EXPECT_EQ(channel.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n").state, State::done);
    EXPECT_TRUE(until([&] { return requests_.size() == 1; })) << channel.trouble();
  }
  ::close(far);
}

TEST_F(HttpsTest, whoever_only_looks_is_no_news) {
  serve_https();
  TcpClient(port_).close();
  EXPECT_EQ(ask_once(client(certificates_.ca())), "hello");
  EXPECT_EQ(server_->failed_handshakes(), 0u);
  EXPECT_FALSE(log_.contains("TLS handshake with"));
}

// To an old client the end of the connection is the end of the answer, unless it is a cut.
TEST_F(HttpsTest, an_old_client_that_is_left_in_the_middle_knows_it) {
  hold_ = true;
  serve_https();
  const auto context = client(certificates_.ca());
  const auto end_of_answer = [&](const std::function<void()>& end) {
    auto got = std::async(std::launch::async, [&]() -> std::string {
      auto link = client::Link::open(address(), kPatience, context);
      if (!link || !link->send("GET / HTTP/1.0\r\n\r\n")) return "no connection";
      std::array<char, 4096> room{};
      while (true) {
        const auto moved = link->receive(room);
        if (!moved) return "cut";
        if (moved->ended) return "end";
        if (moved->wants != 0 && !client::wait_for(link->descriptor(), moved->wants, kPatience))
          return "silence";
      }
    });
    EXPECT_TRUE(until([&] { return !held_.empty(); }));
    held_[0].outlet()->begin({.status = 200, .headers = {}, .body = ""});
    EXPECT_TRUE(held_[0].outlet()->put("first"));
    EXPECT_TRUE(until([&] { return server_->held_bytes() > 0; }));
    end();
    held_.clear();
    EXPECT_TRUE(until([&] { return got.wait_for(seconds(0)) == std::future_status::ready; }));
    return got.get();
  };
  EXPECT_EQ(end_of_answer([&] { held_[0].answer({.status = 200, .headers = {}, .body = "rest"}); }),
            "end");
  EXPECT_EQ(end_of_answer([&] { server_->close_all(); }), "cut");
}

TEST_F(HttpsTest, a_plain_request_is_told_so) {
  serve_https();
  EXPECT_EQ(ask("GET /status HTTP/1.1\r\nHost: a\r\n\r\n"),
            "HTTP/1.0 400 Bad Request\r\nX-Lockstep-Outcome: none\r\n\r\n"
            "Client sent an HTTP request to an HTTPS server.\n");
  EXPECT_EQ(server_->failed_handshakes(), 1u);
  EXPECT_TRUE(comes_to_log("TLS handshake with 127.0.0.1:"));
  EXPECT_TRUE(requests_.empty());
}

TEST_F(HttpsTest, only_clients_with_the_right_certificate_are_let_in) {
  files_.settings.verify = true;
  files_.settings.common_name = "client";
  serve_https();
  EXPECT_EQ(ask_once(client(certificates_.ca(), "client")), "hello");
  EXPECT_NE(ask_once(client(certificates_.ca(), "node")), "hello");
  EXPECT_NE(ask_once(client(certificates_.ca())), "hello");
  EXPECT_EQ(requests_.size(), 1u);
  EXPECT_TRUE(comes_to_log("its certificate was rejected: its Common Name is not client"));
  EXPECT_TRUE(comes_to_log("peer did not return a certificate"));
}

// New connections all the time, while the certificate becomes another one, and another one.
TEST_F(HttpsTest, certificates_change_and_no_request_fails) {
  serve_https();
  const auto context = client(certificates_.ca());
  std::atomic<bool> over = false;
  std::atomic<int> good = 0;
  auto load = std::async(std::launch::async, [&] {
    std::string first_failure;
    while (!over && first_failure.empty()) {
      auto connection = client::HttpConnection::open(address(), kPatience, context);
      for (int i = 0; connection && i < 3; ++i) {
        const auto answer = connection->exchange({.method = "POST", .body = "hello"}, kPatience);
        if (!answer) first_failure = answer.error().text;
        ++good;
      }
      if (!connection) first_failure = connection.error().text;
    }
    return first_failure;
  });
  for (int i = 0; i < 5; ++i) {
    const int before = good;
    ASSERT_TRUE(until([&] { return good > before + 10; }));
    certificates_.make("node");
    credentials_->refresh(true);
  }
  // Who believes the newest one alone meets it.
  EXPECT_EQ(ask_once(client(certificates_.cert("node"))), "hello");
  over = true;
  ASSERT_TRUE(until([&] { return load.wait_for(seconds(0)) == std::future_status::ready; }));
  EXPECT_EQ(load.get(), "");
}

TEST_F(HttpsTest, broken_files_leave_the_old_ones_in_use) {
  serve_https();
  const auto context = client(certificates_.ca());
  std::ofstream(certificates_.cert("node"), std::ios::trunc) << "nonsense";
  credentials_->refresh(true);
  EXPECT_NE(credentials_->state().trouble, "");
  EXPECT_TRUE(log_.contains("the previous files stay in use"));
  EXPECT_EQ(ask_once(context), "hello");
  certificates_.make("node");
  credentials_->refresh(true);
  EXPECT_EQ(credentials_->state().trouble, "");
  EXPECT_EQ(ask_once(context), "hello");
}

// A password went along with the first request.
TEST_F(HttpsTest, a_redirection_into_the_clear_is_not_followed) {
  serve_https();
  std::string place = "http://127.0.0.1:1/x";
  respond_ = [&](const api::Request& request, api::Responder responder) {
    if (request.target == "/there") return responder.answer({.headers = {}, .body = "good"});
    responder.answer({.status = 301, .headers = {{"Location", place}}, .body = ""});
  };
  const auto asked = [&] {
    return meanwhile([&]() -> std::string {
      client::Nodes nodes({.hosts = {address()},
                           .prefix = {},
                           .credentials = {},
                           .https = true,
                           .tls = {.side = tls::Side::client, .ca_file = certificates_.ca()}});
      const auto answer = nodes.ask({.target = "/"}, kPatience, client::Repeat::safely);
      return answer ? answer->body : answer.error().text;
    });
  };
  EXPECT_EQ(asked(), "the node redirects to " + place + ", which is not encrypted");
  place = "https://" + to_string(address()) + "/there";
  EXPECT_EQ(asked(), "good");
}

TEST_F(HttpsTest, nodes_ask_others_over_tls) {
  serve_https();
  EXPECT_EQ(probe({.ca_file = certificates_.ca()}).status, 200u);
  const ProbeResult stranger = probe({.ca_file = certificates_.cert("client")});
  EXPECT_EQ(stranger.kind, ProbeResult::Kind::silent);
  EXPECT_TRUE(stranger.why.starts_with("TLS handshake failed: its certificate was rejected: "))
      << stranger.why;
  EXPECT_EQ(probe({.ca_file = "/nowhere"}).why,
            "TLS handshake failed: CA certificate /nowhere: cannot read a PEM file at this path "
            "(No such file or directory)");
  EXPECT_EQ(requests_.size(), 1u);
}

TEST_F(HttpsTest, a_node_that_lacks_a_certificate_learns_of_it) {
  files_.settings.verify = true;
  serve_https();
  const ProbeResult refused = probe({.ca_file = certificates_.ca()});
  EXPECT_EQ(refused.kind, ProbeResult::Kind::silent);
  EXPECT_TRUE(refused.why.ends_with("certificate required")) << refused.why;
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
