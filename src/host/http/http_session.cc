#include "host/http/http_session.h"

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <utility>

#include "api/hrana/failure.h"
#include "api/request/routes.h"
#include "base/no_memory.h"
#include "host/http/http_connection.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::size_t kReadBytesMin = 4u << 10;
constexpr std::size_t kReadBytesMax = 256u << 10;
// Of a body that is kept whole, and so goes to pages that were never touched: in a virtual machine
// each may take 20 us, and a short request waits for three such turns.
constexpr std::size_t kGatheredBytesMax = 32u << 10;
// Requests from this length on take turns to be read.
constexpr std::size_t kLongBytes = 64u << 10;
constexpr std::size_t kShortTargetBytes = 8u << 10;
// A buffer that a long request made longer than this is not kept for the next one.
constexpr std::size_t kKeptBytesMax = 16u << 10;
// What is thrown away at a time.
constexpr std::size_t kDiscardedBytes = 16u << 10;
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
// After an early refusal the client may still be sending; closing at once would reset the
// connection before it has read the answer. So: read and discard for a while.
constexpr Duration kLingerTimeout = seconds(2);

}  // namespace

void HttpSession::begin(std::shared_ptr<HttpClients> clients, int fd, bool v6,
                        std::unique_ptr<tls::Channel> channel) {
  const auto session =
      std::make_shared<HttpSession>(std::move(clients), fd, v6, std::move(channel));
  if (session->connection_->stream.socket().is_open()) session->begin_request();
}

HttpSession::HttpSession(std::shared_ptr<HttpClients> clients, int fd, bool v6,
                         std::unique_ptr<tls::Channel> channel)
    : clients_(std::move(clients)),
      connection_(std::make_unique<HttpConnection>(clients_->loop, clients_->options, fd, v6,
                                                   std::move(channel))),
      place_(clients_->enter(*this)) {}

HttpSession::~HttpSession() {
  set_fed(false);
  hold(0);
  clients_->leave(place_, doing_);
}

void HttpSession::change(Doing doing) {
  clients_->change(place_, std::exchange(doing_, doing), doing);
}

void HttpSession::hold(std::uint64_t bytes) {
  clients_->hold(std::exchange(held_, bytes), bytes);
}

void HttpSession::set_deadline(Duration from_now) {
  clients_->loop.begin_turn();
  deadline_ = clients_->loop.now() + from_now;
}

void HttpSession::close() {
  if (doing_ == Doing::gone) return;
  if (doing_ == Doing::taking && !reading_) {
    connection_->out.clear();
    hold(0);
  }
  if (doing_ == Doing::idle) connection_->stream.take_leave();
  change(Doing::gone);
  set_fed(false);
  demand_->end();
  if (outlet_) outlet_->close();
  connection_->stream.close();
  end_body();
}

// A connection with much room in its buffers is writable again only when a good part of them was
// taken; so what counts is what was.
void HttpSession::close_if_silent(TimePoint now) {
  if (now < deadline_) return;
  if (doing_ == Doing::taking) {
    const std::uint64_t untaken = connection_->untaken();
    if (untaken < std::exchange(untaken_, untaken)) {
      deadline_ = now + clients_->options.take_timeout;
      return;
    }
  }
  close();
}

int HttpSession::socket() const {
  return connection_->stream.socket().native_handle();
}

bool HttpSession::has_asked() const {
  return connection_->parser.state() != HttpParser::State::header;
}

void HttpSession::begin_request() {
  if (doing_ != Doing::idle) change(Doing::idle);
  deadline_ = clients_->loop.now() + clients_->options.idle_timeout;
  connection_->parser.reset();
  connection_->weight = {};
  header_bytes_ = 0;
  continued_ = false;
  if (connection_->buffer.empty()) connection_->buffer.shrink(kKeptBytesMax);
  hold(connection_->buffer.capacity());
  // Not from here: a client that sends many requests at once would make us recurse for each, and to
  // others an answer takes a moment, before which there is nothing to read.
  asio::post(connection_->stream.get_executor(), connection_->in_place([self = shared_from_this()] {
    if (self->doing_ == Doing::idle) self->parse();
  }));
}

std::size_t HttpSession::bytes_so_far() const {
  return connection_->parser.request().body.size() + connection_->buffer.view().size();
}

void HttpSession::read() {
  reading_ = true;
  if (body_rest_ || bytes_so_far() >= kLongBytes) return clients_->read_in_turn(shared_from_this());
  read_now();
}

void HttpSession::read_now() {
  // It may have been told to go while it stood in line.
  if (doing_ == Doing::gone) return came(0, /*fails=*/true);
  const bool ends = doing_ == Doing::leaving || (doing_ > Doing::sending && !body_rest_);
  if (turned_away_ || ends) return came(0, /*fails=*/false);
  const std::size_t usual = std::clamp(bytes_so_far() / 4, kReadBytesMin, kGatheredBytesMax);
  const std::size_t want = body_rest_ ? kReadBytesMax : usual;
  char* room = nullptr;
  if (!if_there_is_memory([&] { room = connection_->buffer.prepare(want); }))
    return came(0, /*fails=*/true);
  connection_->stream.async_read_some(
      asio::buffer(room, want),
      connection_->in_place([self = shared_from_this()](const error_code& error, std::size_t size) {
        const bool has_long_head = self->doing_ == Doing::sending && !self->has_asked() &&
                                   self->header_bytes_ + self->bytes_so_far() >= kShortTargetBytes;
        if (error || !has_long_head) return self->came(size, error.failed());
        self->connection_->buffer.commit(size);
        self->clients_->loop.begin_turn();
        self->clients_->work_in_turn(*self, &HttpSession::head_came);
      }));
}

// A head is parsed whole when its end has come. Until then the read counts as under way.
void HttpSession::head_came() {
  came(0, /*fails=*/false);
}

void HttpSession::came(std::size_t size, bool fails) {
  reading_ = false;
  if (turned_away_) return refuse_for_room();
  if (lingers_ && !fails && doing_ != Doing::gone) {
    if (doing_ == Doing::leaving) discard();
    return;
  }
  if (fails || (doing_ > Doing::sending && !body_rest_)) return close();
  connection_->buffer.commit(size);
  if (body_rest_) return body_rest_->came();
  parse();
}

void HttpSession::parse() {
  ReadBuffer& buffer = connection_->buffer;
  HttpParser& parser = connection_->parser;
  // Some clients end a body with an extra line break; RFC 9112 2.2 asks to ignore it.
  if (doing_ == Doing::idle) buffer.skip("\r\n");
  if (buffer.empty()) return read();
  const bool begins = doing_ == Doing::idle;
  if (begins) change(Doing::sending);
  const std::size_t body_before = parser.request().body.size();
  std::size_t used = 0;
  if (!if_there_is_memory([&] { used = parser.put(buffer.view()); })) {
    turn_away();
    return refuse_for_room();
  }
  buffer.consume(used);
  const std::size_t body_bytes = parser.request().body.size();
  header_bytes_ += used - std::min(used, body_bytes - body_before);
  const auto state = parser.state();
  if (state == HttpParser::State::refused)
    return refuse(parser.refusal_status(), parser.refusal_text());
  const std::uint64_t weight =
      body_bytes < kReadBytesMin ? 0 : connection_->weight.of(parser.request().body);
  // What a long one says is held beside its body, until there is an answer.
  // So is a long target, as parameters and as a command.
  const std::size_t target_bytes = parser.request().target.size();
  const std::size_t said = state != HttpParser::State::done
                               ? 0
                               : (body_bytes >= kLongBytes ? body_bytes : 0) +
                                     (target_bytes >= kShortTargetBytes ? 2 * target_bytes : 0);
  hold(buffer.capacity() + header_bytes_ + body_bytes + said + weight);
  if (const std::uint64_t most = clients_->options.held_bytes_max;
      said + weight > 0 && held_ > most)
    return refuse(413, "request too large: its statements and values would take more than " +
                           std::to_string(most >> 20) + " MiB of memory (-max-memory)");
  if (state == HttpParser::State::body && body_bytes >= kFirstPartBytes &&
      api::comes_in_parts(parser.request()))
    body_rest_ = std::make_shared<HttpRest>(parser, buffer, [this] { read(); });
  // A short request that came whole is served, unless most of what it takes is still to come.
  const bool is_whole = state == HttpParser::State::done || body_rest_;
  if (!is_whole || said > 0 || weight > body_bytes || header_bytes_ >= kShortTargetBytes)
    clients_->make_room_for(*this);
  if (turned_away_) return refuse_for_room();
  if (is_whole) return dispatch();
  set_deadline(clients_->options.send_timeout);
  if (begins) asked_at_ = clients_->loop.now();
  if (state == HttpParser::State::body && parser.expects_continue() && body_bytes == 0 &&
      !std::exchange(continued_, true)) {
    error_code error;
    if (connection_->stream.write_some(asio::buffer(kContinue), error) != kContinue.size())
      return close();
  }
  read();
}

void HttpSession::turn_away() {
  turned_away_ = true;
  discard_request();
  change(Doing::taking);
  deadline_ = kNever;
  // The buffer is in use by the read that is under way, and goes with it.
  hold(0);
  error_code ignored;
  if (reading_) connection_->stream.socket().cancel(ignored);
}

void HttpSession::dismiss() {
  keep_alive_ = false;
  demand_->end();
}

void HttpSession::refuse_for_room() {
  turned_away_ = false;
  refuse(503, "server busy: the memory budget for requests (-max-memory) is used up; retry later");
}

void HttpSession::dispatch() {
  HttpParser& parser = connection_->parser;
  clients_->loop.begin_turn();
  change(Doing::waiting);
  *awaits_write_ = false;
  deadline_ = kNever;
  keep_alive_ = parser.keep_alive();
  http_1_0_ = parser.http_1_0();
  is_head_ = parser.request().method == "HEAD";
  asked_at_ = clients_->loop.now();
  clients_->work_in_turn(*this, &HttpSession::hand_over);
}

void HttpSession::hand_over() {
  if (doing_ != Doing::waiting) return;  // It was closed while it stood in line.
  HttpParser& parser = connection_->parser;
  ++clients_->requests;
  // Whoever made the last answer may still know its outlet.
  if (!outlet_ || outlet_.use_count() > 1 || !outlet_->is_unused())
    outlet_ = std::make_shared<HttpOutlet>(clients_->loop, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self && self->doing_ == Doing::waiting) self->send_pieces();
    });
  api::Responder responder(
      [self = shared_from_this()](api::Response&& response) { self->answer(std::move(response)); },
      is_head_ ? nullptr : outlet_);
  parser.request().demand = demand_;
  parser.request().awaits_write = awaits_write_;
  // The audit log shows the address, and so does /status for a stream (/v2 and /v3).
  if (clients_->options.audit != nullptr || parser.request().target.starts_with("/v"))
    parser.request().client = connection_->client_name();
  parser.request().rest = body_rest_;
  clients_->handle(std::move(parser.request()), std::move(responder));
}

void HttpSession::refuse(unsigned status, std::string_view text) {
  keep_alive_ = false;
  http_1_0_ = false;
  is_head_ = false;
  lingers_ = true;
  discard_request();
  api::Response response = text_response(status, text);
  answer(refuses_hrana_ ? api::hrana::in_protocol_form(std::move(response)) : std::move(response));
}

void HttpSession::discard_request() {
  if (api::is_hrana(connection_->parser.request().target)) refuses_hrana_ = true;
  connection_->parser.reset();
}

// Who answers early does not want the rest of it.
void HttpSession::end_body() {
  if (!body_rest_) return;
  lingers_ = !body_rest_->is_complete();
  keep_alive_ = keep_alive_ && !lingers_;
  std::exchange(body_rest_, nullptr)->end();
}

void HttpSession::linger() {
  error_code error;
  connection_->stream.end_writing(error);
  if (error || !lingers_) return close();
  change(Doing::leaving);
  set_deadline(kLingerTimeout);
  if (!reading_) discard();
}

void HttpSession::discard() {
  ReadBuffer& buffer = connection_->buffer;
  buffer.consume(buffer.view().size());
  buffer.shrink(kDiscardedBytes);
  char* const room = buffer.prepare(kDiscardedBytes);
  hold(buffer.capacity());
  connection_->stream.async_read_some(asio::buffer(room, kDiscardedBytes),
                                      [self = shared_from_this()](const error_code& error, auto) {
                                        if (error || self->doing_ != Doing::leaving)
                                          return self->close();
                                        self->discard();
                                      });
}

}  // namespace lockstep::host
