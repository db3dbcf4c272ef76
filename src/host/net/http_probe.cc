#include "host/net/http_probe.h"

#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <memory>
#include <utility>
#include <vector>

#include "api/request/access.h"
#include "client/answer_parser.h"
#include "host/net/https_client.h"
#include "host/net/stream.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::size_t kAnswerBytesMax = 1u << 20;

class Probe : public std::enable_shared_from_this<Probe> {
 public:
  Probe(Loop& loop, std::function<void(ProbeResult)> done)
      : stream_(loop.io()), resolver_(loop.io()), timer_(loop.io()), done_(std::move(done)) {}

  void start(const HostPort& address, const ProbeQuestion& question, Duration timeout) {
    // HTTP/1.0: the answer ends with the connection, never in chunks.
    request_ =
        question.method + " " + question.path + " HTTP/1.0\r\nHost: " + to_string(address) + "\r\n";
    if (question.login)
      request_ += "Authorization: " + api::authorization_of(*question.login) + "\r\n";
    for (const auto& [name, value] : question.headers) request_ += name + ": " + value + "\r\n";
    if (question.method != "GET")
      request_ += "Content-Length: " + std::to_string(question.body.size()) + "\r\n";
    request_ += "\r\n" + question.body;
    https_ = question.https;
    server_ = question.server_name.empty() ? address.host : question.server_name;
    timer_.expires_after(timeout);
    timer_.async_wait([self = shared_from_this()](error_code error) {
      if (!error) self->finish({.why = "the request timed out"});
    });
    resolver_.async_resolve(
        address.host, std::to_string(address.port), tcp::resolver::numeric_service,
        [self = shared_from_this()](error_code error, tcp::resolver::results_type found) {
          if (error) return self->finish({.why = error.message()});
          // IPv4 first, as servers bind names (listen_on).
          for (const bool v4 : {true, false})
            for (const auto& each : found)
              if (each.endpoint().address().is_v4() == v4) self->places_.push_back(each.endpoint());
          self->connect();
        });
  }

 private:
  void connect() {
    if (!done_) return;
    asio::async_connect(stream_.socket(), places_,
                        [self = shared_from_this()](error_code error, const tcp::endpoint& place) {
                          if (error) return self->finish({.why = error.message()});
                          if (self->https_ == nullptr) return self->ask();
                          self->shake_hands(place.address().is_v6());
                        });
  }

  void shake_hands(bool v6) {
    if (!done_) return;
    error_code error;
    stream_.socket().non_blocking(true, error);
    const int fd = stream_.socket().release(error);
    if (error) return finish({.why = error.message()});
    https_->begin(fd, server_, [self = shared_from_this(), v6](Handshakes::Outcome outcome) {
      if (outcome.fd < 0) return self->finish({.why = "TLS handshake failed: " + outcome.trouble});
      self->stream_.assign(outcome.fd, v6, std::move(outcome.channel));
      self->ask();
    });
  }

  void ask() {
    if (!done_) return stream_.close();
    asio::async_write(stream_, asio::buffer(request_),
                      [self = shared_from_this()](error_code, std::size_t) { self->read(); });
  }

  // Reads to the end. A connection that is cut without a word is an answer too: "not HTTP". But in
  // TLS 1.3 only who reads learns that his certificate was not good enough.
  void read() {
    if (!done_) return;
    stream_.async_read_some(
        asio::buffer(chunk_), [self = shared_from_this()](error_code error, std::size_t size) {
          self->answer_.append(self->chunk_.data(), size);
          if (error && self->answer_.empty() && !self->stream_.trouble().empty())
            return self->finish({.why = "TLS handshake failed: " + self->stream_.trouble()});
          if (error || self->answer_.size() > kAnswerBytesMax)
            return self->finish(parse_http_answer(self->answer_));
          self->read();
        });
  }

  void finish(ProbeResult result) {
    auto done = std::exchange(done_, nullptr);
    if (!done) return;
    timer_.cancel();
    resolver_.cancel();
    stream_.close();
    done(std::move(result));
  }

  Stream stream_;
  tcp::resolver resolver_;
  asio::steady_timer timer_;
  std::function<void(ProbeResult)> done_;
  std::string request_;
  HttpsClient* https_ = nullptr;
  std::string server_;
  std::vector<tcp::endpoint> places_;
  std::array<char, 8192> chunk_{};
  std::string answer_;
};

}  // namespace

void http_probe(Loop& loop, const HostPort& address, const ProbeQuestion& question,
                Duration timeout, std::function<void(ProbeResult)> done) {
  std::make_shared<Probe>(loop, std::move(done))->start(address, question, timeout);
}

bool wants_https(const ProbeResult& answer) {
  return answer.status == 400 &&
         answer.body.find("HTTP request to an HTTPS server") != std::string::npos;
}

ProbeResult parse_http_answer(std::string_view bytes) {
  const client::Receiver keep_body;
  client::AnswerParser parser(keep_body);
  Status parsed = parser.put(bytes);
  if (parsed && !parser.done()) parsed = parser.end();
  client::Answer& answer = parser.answer();
  if (answer.status == 0)
    return {.kind = ProbeResult::Kind::not_http,
            .why = "the response is not HTTP (this may be a Raft port)"};
  if (!parsed) return {.why = "the response is incomplete or malformed: " + parsed.error().text};
  return {.kind = ProbeResult::Kind::http,
          .status = answer.status,
          .body = std::move(answer.body),
          .why = "HTTP status " + std::to_string(answer.status)};
}

}  // namespace lockstep::host
