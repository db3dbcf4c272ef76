#include "host/http/http_session.h"

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <utility>

#include "api/hrana/failure.h"
#include "api/request/client_options.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/request/routes.h"
#include "base/no_memory.h"
#include "host/http/http_connection.h"
#include "host/http/http_threads.h"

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
// A node that was frozen finds requests whose clients have given up. Running such a write could
// overwrite a newer one. A client that only closes its half of the connection is read sooner.
constexpr Duration kUnreadWriteAgeMax = seconds(1);

// A request whose header is incomplete has no method yet, and counts.
bool may_change_cluster(const api::Request& request) {
  return request.method != "GET" && request.method != "HEAD" && request.method != "OPTIONS" &&
         !request.target.starts_with("/db/query") && !request.target.starts_with("/db/sql");
}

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
                                                   std::move(channel))) {
  place_ = clients_->enter(*this, doing_);
  ++clients_->threads->connections;
}

HttpSession::~HttpSession() {
  if (doing_ != Doing::gone) --clients_->threads->connections;
  if (place_) clients_->leave(*place_, doing_);
}

void HttpSession::change(Doing doing) {
  clients_->change(*place_, std::exchange(doing_, doing), doing);
}

void HttpSession::hold(std::uint64_t bytes) {
  clients_->hold(std::exchange(held_, bytes), bytes);
}

bool HttpSession::reserve(sql::MemoryReservation& reservation, std::uint64_t bytes) {
  hold(bytes);
  return bytes <= kUnreservedBytesMax || reservation.grow_to(bytes);
}

// No socket operation may be pending. The caller must not touch the session afterwards.
void HttpSession::move_to(std::shared_ptr<HttpClients> target, HttpClients::Work then) {
  Mailbox& mailbox = *(target->is_on_raft_thread() ? clients_->to_raft : target->from_raft);
  if (outlet_) outlet_->listen(nullptr, nullptr);
  clients_->leave(*std::exchange(place_, std::nullopt), doing_);
  connection_->stream.move_to(target->loop.io());
  clients_ = std::move(target);
  mailbox.send([self = shared_from_this(), then] {
    self->place_ = self->clients_->enter(*self, self->doing_);
    if (!self->connection_->stream.socket().is_open() ||
        (self->clients_->stopping && self->doing_ == Doing::idle))
      return self->close();
    if (self->outlet_) self->listen_to_outlet();
    std::invoke(then, self);
  });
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
    response_memory_.release();
  }
  if (doing_ == Doing::idle) connection_->stream.take_leave();
  change(Doing::gone);
  --clients_->threads->connections;
  demand_->end();
  if (outlet_) outlet_->discard();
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
  if (auto target = clients_->threads->better_thread(*clients_); target && !reading_)
    return move_to(std::move(target), &HttpSession::begin_request);
  deadline_ = clients_->loop.now() + clients_->options.idle_timeout;
  connection_->parser.reset();
  connection_->weight = {};
  header_bytes_ = 0;
  continued_ = false;
  connection_->buffer.skip("\r\n");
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
  if (ends) return came(0, /*fails=*/false);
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
  if (!if_there_is_memory([&] { used = parser.put(buffer.view()); })) return refuse_for_room();
  buffer.consume(used);
  const std::size_t body_bytes = parser.request().body.size();
  header_bytes_ += used - std::min(used, body_bytes - body_before);
  const auto state = parser.state();
  if (state == HttpParser::State::refused)
    return refuse(parser.refusal_status(), parser.refusal_text());
  const std::uint64_t weight =
      body_bytes < kReadBytesMin ? 0 : connection_->weight.of(parser.request().body);
  // A large body is also held as a command, and a long target as parameters and as a command.
  const std::size_t target_bytes = parser.request().target.size();
  const std::size_t copies = (body_bytes >= kLongBytes ? body_bytes : 0) +
                             (target_bytes >= kShortTargetBytes ? 2 * target_bytes : 0);
  const std::uint64_t bytes = buffer.capacity() + header_bytes_ + body_bytes + copies + weight;
  if (const std::uint64_t most = clients_->options.memory->capacity();
      copies + weight > 0 && bytes > most)
    return refuse(413, "request too large: its statements and values would take more than " +
                           std::to_string(most >> 20) + " MiB of memory (-max-memory)");
  // SQLite needs about half of the body again to execute it.
  if (!reserve(request_memory_, bytes + body_bytes / 2)) return refuse_for_room();
  if (begins)
    was_read_late_ = may_change_cluster(parser.request()) &&
                     connection_->is_input_older_than(kUnreadWriteAgeMax);
  if (was_read_late_ && state != HttpParser::State::header &&
      may_change_cluster(parser.request()) && connection_->is_closed_by_client())
    return refuse(503, "dropped a write that had lain unread for over 1 s on a closed connection");
  if (state == HttpParser::State::body && body_bytes >= kFirstPartBytes &&
      api::comes_in_parts(parser.request()))
    body_rest_ = std::make_shared<HttpRest>(parser, buffer, [this] { read(); });
  if (state == HttpParser::State::done || body_rest_) return dispatch();
  // A trickle of bytes must not keep a reservation for ever.
  const std::uint64_t received = header_bytes_ + bytes_so_far();
  if (begins || request_memory_.bytes() == 0 || received >= timed_bytes_ + kLongBytes) {
    set_deadline(clients_->options.send_timeout);
    timed_bytes_ = received;
  }
  if (begins) asked_at_ = clients_->loop.now();
  if (state == HttpParser::State::body && parser.expects_continue() && body_bytes == 0 &&
      !std::exchange(continued_, true)) {
    error_code error;
    if (connection_->stream.write_some(asio::buffer(kContinue), error) != kContinue.size())
      return close();
  }
  read();
}

void HttpSession::dismiss() {
  keep_alive_ = false;
  demand_->end();
}

void HttpSession::refuse_for_room() {
  refuse(503, "server busy: the memory budget for requests (-max-memory) is used up; retry later");
}

void HttpSession::dispatch() {
  HttpParser& parser = connection_->parser;
  clients_->loop.begin_turn();
  change(Doing::waiting);
  awaits_write_->store(false, std::memory_order_relaxed);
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
  // Whoever made the last answer may still know its outlet.
  if (!outlet_ || outlet_.use_count() > 1 || !outlet_->is_unused()) {
    outlet_ = std::make_shared<HttpOutlet>(clients_->threads->spool);
    listen_to_outlet();
  }
  parser.request().demand = demand_;
  parser.request().awaits_write = awaits_write_;
  // The audit log shows the address, and so does /status for a stream (/v2 and /v3).
  if (clients_->options.audit != nullptr || parser.request().target.starts_with("/v"))
    parser.request().client = connection_->client_name();
  parser.request().rest = body_rest_;
  auto outlet = is_head_ ? nullptr : outlet_;
  if (clients_->is_on_raft_thread())
    return serve(shared_from_this(), std::move(parser.request()), std::move(outlet));
  if (body_rest_)
    parser.request().rest =
        std::make_shared<RemoteRest>(body_rest_, clients_->from_raft, clients_->to_raft);
  clients_->to_raft->send([self = shared_from_this(), request = std::move(parser.request()),
                           outlet = std::move(outlet)]() mutable {
    serve(std::move(self), std::move(request), std::move(outlet));
  });
}

// This and the responder run on the Raft thread. They may read `clients_`, because no other thread
// moves a session whose request is in work.
void HttpSession::serve(std::shared_ptr<HttpSession> self, api::Request&& request,
                        std::shared_ptr<api::Outlet> outlet) {
  HttpThreads& threads = *self->clients_->threads;
  auto respond = [self = std::move(self)](api::Response&& response) mutable {
    HttpClients& clients = *self->clients_;
    clients.threads->end_request();
    if (clients.is_on_raft_thread()) return self->answer(std::move(response));
    clients.from_raft->send([self = std::move(self), response = std::move(response)]() mutable {
      self->answer(std::move(response));
    });
  };
  threads.begin_request(std::move(request), api::Responder(std::move(respond), std::move(outlet)));
}

// The handler has seen no part of the request, so it has had no effect.
void HttpSession::refuse(unsigned status, std::string_view text) {
  keep_alive_ = false;
  http_1_0_ = false;
  is_head_ = false;
  lingers_ = true;
  api::Response response =
      api::with_outcome(api::text_response(status, text),
                        {Effect::none, status == 413 ? Reason::too_large : Reason::none});
  if (api::is_hrana(connection_->parser.request()))
    response = api::hrana::in_protocol_form(std::move(response));
  response.common = clients_->options.common_headers;
  if (response.common && api::find_header(*response.common, "Access-Control-Allow-Origin"))
    api::expose_outcome(response);
  connection_->parser.reset();
  answer(std::move(response));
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
