#include "host/http/http_server.h"

#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <cstring>
#include <list>
#include <utility>

#include "api/request/audit.h"
#include "base/host_port.h"
#include "host/http/http_session.h"
#include "host/http/http_threads.h"
#include "host/log/quiet_log.h"
#include "host/net/handshakes.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

// How often silent clients are looked for: coarse, so that a request costs no timer.
constexpr Duration kSweepInterval = milliseconds(500);
constexpr Duration kAcceptPause = milliseconds(50);
// While another thread closes connections, or is behind with handshakes.
constexpr Duration kShortPause = milliseconds(2);
constexpr int kAcceptsPerTurn = 64;
// Of the connections that there may be, one in so many is in its handshake, and not more than that.
constexpr std::size_t kOneInHandshake = 16;
constexpr std::size_t kHandshakesMax = 256;
constexpr Duration kHandshakeTimeout = seconds(10);

std::size_t handshakes_max(const HttpOptions& options) {
  return std::clamp<std::size_t>(options.connections_max / kOneInHandshake, 1, kHandshakesMax);
}

// As many again may wait for one, or have finished it when there was no place.
HttpOptions leave_room(HttpOptions options) {
  const std::size_t others = 3 * handshakes_max(options);
  options.connections_max -= std::min(others, options.connections_max - 1);
  return options;
}

bool lacks_resources(int error) {
  return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

// What there is only over TLS.
struct Secure {
  Secure(Loop& loop, LogSink& the_log, std::size_t pending_max,
         std::shared_ptr<const Credentials> the_credentials)
      : log(the_log, loop),
        credentials(std::move(the_credentials)),
        handshakes(loop, pending_max, kHandshakeTimeout) {}

  QuietLog log;
  const std::shared_ptr<const Credentials> credentials;
  Handshakes handshakes;
};

// Where clients come in.
struct Door {
  Door(Loop& loop, const Listening& socket, bool is_secure)
      : v6(socket.v6),
        secure(is_secure),
        acceptor(loop.io(), v6 ? tcp::v6() : tcp::v4(), socket.fd),
        pause(loop.io()) {
    acceptor.non_blocking(true);
  }

  const bool v6;
  const bool secure;  // over TLS
  tcp::acceptor acceptor;
  asio::steady_timer pause;
};

// How many connections wait to be accepted: Linux tells that of a listening socket in this field.
std::size_t waiting_at(int listening) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(listening, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_unacked : 1;
}

}  // namespace

struct HttpServer::State : std::enable_shared_from_this<State> {
  State(Loop& loop, LogSink& the_log, Listening socket, const HttpOptions& options, Handle handle,
        std::shared_ptr<const Credentials> credentials)
      : log(the_log),
        pending_max(handshakes_max(options)),
        threads(HttpThreads::start(loop, credentials ? leave_room(options) : options,
                                   std::move(handle))),
        clients(threads->raft_thread()),
        sweep_timer(loop.io()) {
    doors.emplace_back(loop, socket, credentials != nullptr);
    if (credentials)
      secure = std::make_unique<Secure>(loop, log, pending_max, std::move(credentials));
  }

  [[nodiscard]] bool is_full() const {
    return threads->connections >= clients->options.connections_max;
  }
  void make_room_on(HttpClients& crowded, Door& door);
  void listen(Door& door);
  void accept(Door& door);
  void shake_hands(int fd, const tcp::endpoint& client);
  void begin_secure(const tcp::endpoint& client, Handshakes::Outcome outcome);
  void refuse(const tcp::endpoint& client, const std::string& why);
  void pause(Door& door, Duration time = kAcceptPause);
  void sweep();
  void stop_accepting();

  LogSink& log;
  const std::size_t pending_max;   // handshakes
  std::unique_ptr<Secure> secure;  // null: plain
  const std::shared_ptr<HttpThreads> threads;
  const std::shared_ptr<HttpClients> clients;  // of the Raft thread
  std::list<Door> doors;                       // only the first one may be secure
  asio::steady_timer sweep_timer;
  TimePoint opens_at{};
  bool complained = false;  // of lacking descriptors: once is enough
};

// Waits for somebody who connects, before it makes room for him.
void HttpServer::State::listen(Door& door) {
  door.acceptor.async_wait(tcp::acceptor::wait_read,
                           [self = shared_from_this(), &door](error_code error) {
                             if (!error && !self->clients->stopping) self->accept(door);
                           });
}

void HttpServer::State::make_room_on(HttpClients& crowded, Door& door) {
  const std::size_t newcomers = waiting_at(door.acceptor.native_handle());
  if (newcomers == 0) return listen(door);
  if (crowded.is_on_raft_thread())
    crowded.make_room(newcomers);
  else
    crowded.from_raft->send([&crowded, newcomers] { crowded.make_room(newcomers); });
  pause(door, crowded.idle_and_all().first > 0 ? kShortPause : kAcceptPause);
}

void HttpServer::State::accept(Door& door) {
  if (clients->loop.now() < opens_at) return pause(door);
  for (int i = 0; i < kAcceptsPerTurn; ++i) {
    HttpSession* other = nullptr;
    if (is_full()) {
      HttpClients& crowded = threads->most_crowded();
      if (crowded.is_on_raft_thread() || crowded.idle_and_all().first == 0)
        other = clients->dispensable();
      if (other == nullptr) return make_room_on(crowded, door);
    }
    if (door.secure && secure->handshakes.under_way() >= 2 * pending_max)
      return pause(door, kShortPause);
    tcp::endpoint client;
    auto size = static_cast<socklen_t>(client.capacity());
    const int fd = ::accept4(door.acceptor.native_handle(), client.data(), &size,
                             SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0 && door.secure) {
      shake_hands(fd, client);
      continue;
    }
    if (fd >= 0) {
      if (other != nullptr) other->close();
      HttpSession::begin(clients, fd, door.v6);
      // The next one might have to go for another before anybody has looked at what it asks.
      if (other != nullptr) break;
      continue;
    }
    if (errno == EAGAIN || errno == EWOULDBLOCK) break;
    if (!lacks_resources(errno)) continue;  // That connection is gone; there may be others.
    if (!std::exchange(complained, true))
      log.write(LogLevel::warning, "http",
                std::string("cannot accept a connection: ") + std::strerror(errno));
    HttpSession* const holder = clients->dispensable();
    if (holder == nullptr) return pause(door);
    holder->close();
  }
  listen(door);
}

// Not called any more once close_all() or drain() was.
void HttpServer::State::shake_hands(int fd, const tcp::endpoint& client) {
  secure->handshakes.begin(fd, secure->credentials->now(), "",
                           [this, client](Handshakes::Outcome outcome) {
                             clients->loop.begin_turn();
                             begin_secure(client, std::move(outcome));
                           });
}

void HttpServer::State::begin_secure(const tcp::endpoint& client, Handshakes::Outcome outcome) {
  if (outcome.only_looked) return;
  if (outcome.fd < 0) return refuse(client, outcome.trouble);
  HttpSession* const other = is_full() ? clients->dispensable() : nullptr;
  if (other != nullptr) other->close();
  HttpSession::begin(clients, outcome.fd, doors.front().v6, std::move(outcome.channel));
}

void HttpServer::State::refuse(const tcp::endpoint& client, const std::string& why) {
  const std::string host = client.address().to_string();
  secure->log.write(
      LogLevel::info, "http",
      "TLS handshake with " + to_string(HostPort{host, client.port()}) + " failed: " + why);
  if (clients->options.audit != nullptr)
    clients->options.audit->note({.kind = "login",
                                  .user = {},
                                  .from = to_string(HostPort{host, client.port()}),
                                  .what = "TLS on the HTTP port: " + why});
}

void HttpServer::State::pause(Door& door, Duration time) {
  door.pause.expires_after(time);
  door.pause.async_wait([self = shared_from_this(), &door](error_code cancelled) {
    if (!cancelled && !self->clients->stopping) self->accept(door);
  });
}

void HttpServer::State::sweep() {
  sweep_timer.expires_after(kSweepInterval);
  sweep_timer.async_wait([self = shared_from_this()](error_code cancelled) {
    if (cancelled) return;
    self->clients->loop.begin_turn();
    self->threads->for_each(&HttpClients::close_silent);
    self->sweep();
  });
}

void HttpServer::State::stop_accepting() {
  clients->stopping = true;
  if (secure) secure->handshakes.stop();
  for (Door& door : doors) {
    error_code ignored;
    door.acceptor.close(ignored);
    door.pause.cancel();
  }
}

HttpServer::HttpServer(Loop& loop, LogSink& log, Listening socket, HttpOptions options,
                       Handle handle, std::shared_ptr<const Credentials> credentials)
    : state_(std::make_shared<State>(loop, log, socket, options, std::move(handle),
                                     std::move(credentials))) {
  state_->listen(state_->doors.front());
  state_->sweep();
}

HttpServer::~HttpServer() {
  close_all();
}

void HttpServer::listen_in_clear(Listening socket) {
  state_->listen(state_->doors.emplace_back(state_->clients->loop, socket, /*is_secure=*/false));
}

void HttpServer::open_at(TimePoint time) {
  state_->opens_at = time;
}

void HttpServer::end_keep_alive() {
  state_->threads->keeps_alive = false;
}

void HttpServer::drain(std::function<void()> drained) {
  // Closing a listening socket resets the connections in its queue.
  for (Door& door : state_->doors)
    if (!state_->clients->stopping) state_->accept(door);
  end_keep_alive();
  state_->stop_accepting();
  state_->threads->drain(std::move(drained));
}

void HttpServer::close_all() {
  state_->stop_accepting();
  state_->sweep_timer.cancel();
  state_->threads->stop();
}

std::shared_ptr<void> HttpServer::take_memory(std::uint64_t bytes, api::MemoryFor what) {
  const auto& budget = state_->clients->options.memory;
  auto reservation = std::make_unique<sql::MemoryReservation>(budget.get(), what);
  if (!reservation->grow_to(bytes)) return nullptr;
  // The deleter keeps the budget alive.
  return std::shared_ptr<sql::MemoryReservation>(reservation.release(),
                                                 [budget](const auto* taken) { delete taken; });
}

std::size_t HttpServer::connections() const {
  return state_->threads->connections;
}

std::uint64_t HttpServer::held_bytes() const {
  return state_->threads->unreserved_bytes() + state_->clients->options.memory->used();
}

std::uint64_t HttpServer::spooled_bytes() const {
  return state_->threads->spool->bytes;
}

std::uint64_t HttpServer::failed_handshakes() const {
  return state_->secure ? state_->secure->handshakes.failed() : 0;
}

std::uint64_t HttpServer::requests() const {
  return state_->threads->requests();
}

}  // namespace lockstep::host
