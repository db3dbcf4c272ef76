#include "sim/apptest/serve/http_front.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>

#include "api/request/replies.h"
#include "host/http/http_message.h"
#include "host/http/http_parser.h"
#include "sim/apptest/app/control.h"

namespace lockstep::sim {
namespace {

// With --clock real, an open request sees time pass in steps of this length.
constexpr auto kRealTimeSlice = std::chrono::milliseconds(1);
// A process that was suspended does not catch up on more than this.
constexpr Duration kCatchUpMax = seconds(10);
// Further clients wait in the kernel's backlog.
constexpr std::size_t kConnectionsMax = 4'096;
constexpr std::size_t kSpareDescriptors = 32;
// Of pipelined requests. The rest waits in the socket.
constexpr std::size_t kReadAheadMax = 2U << 20U;
// A request's body is held whole.
constexpr std::size_t kBodyBytesMax = 256U << 20U;

Result<Descriptor> listen_on(unsigned& port) {
  Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  sockaddr_in address{.sin_family = AF_INET,
                      .sin_port = htons(static_cast<std::uint16_t>(port)),
                      .sin_addr = {htonl(INADDR_LOOPBACK)},
                      .sin_zero = {}};
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t length = sizeof address;
  const int on = 1;
  if (socket.get() < 0 ||
      (port != 0 && ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0) ||
      ::bind(socket.get(), generic, length) != 0 || ::listen(socket.get(), SOMAXCONN) != 0 ||
      ::getsockname(socket.get(), generic, &length) != 0)
    return fail(Errc::io, fmt::format("cannot listen on 127.0.0.1:{}: {}; choose other ports with "
                                      "--port, or omit it",
                                      port, std::strerror(errno)));
  port = ntohs(address.sin_port);
  return socket;
}

std::size_t connection_limit() {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return kConnectionsMax;
  return std::clamp<std::size_t>(files.rlim_cur, kSpareDescriptors + 1, kConnectionsMax) -
         kSpareDescriptors;
}

// Tells a driver that the real time of a response means nothing, so that it makes no claim while
// its request is held or the machine is busy (docs/reference/claims.md).
api::Response with_clock(api::Response response, const Session& session) {
  if (!session.options().follows_real_time)
    response.headers.emplace_back("X-Lockstep-Clock", "virtual");
  return response;
}

}  // namespace

std::vector<std::string> Ports::environment(std::uint64_t seed) const {
  return {"LOCKSTEP_URL=http://" + node_addresses.front(),
          fmt::format("LOCKSTEP_URLS=http://{}", fmt::join(node_addresses, ",http://")),
          "LOCKSTEP_SIM_CONTROL=http://" + control_address,
          fmt::format("LOCKSTEP_SIM_SEED={}", seed)};
}

Result<Ports> open_ports(std::size_t nodes, unsigned first) {
  Ports ports;
  for (unsigned i = 0; i <= nodes; ++i) {
    unsigned port = first == 0 ? 0 : first + i;
    TRY_ASSIGN(ports.sockets.emplace_back(), listen_on(port));
    (i < nodes ? ports.node_addresses.emplace_back() : ports.control_address) =
        fmt::format("127.0.0.1:{}", port);
  }
  return ports;
}

struct HttpFront::Connection {
  Connection(Descriptor accepted, std::size_t of_port, std::uint64_t its_number)
      : socket(std::move(accepted)), port(of_port), number(its_number) {}

  void respond(api::Response response, bool keep_alive) {
    const host::HeadOptions head{
        .keep_alive = keep_alive, .http_1_0 = parser.http_1_0(), .date = date.now()};
    host::ResponseBytes bytes;
    bytes.set(std::move(response), head, is_head);
    output += bytes.head;
    output += bytes.body;
    is_last = !keep_alive;
    parser.reset();
    has_continued = false;
  }

  // The rest of the body comes through continue_feed(). The connection closes after it.
  void begin_feed(api::Response response) {
    const host::HeadOptions head{.keep_alive = false,
                                 .http_1_0 = parser.http_1_0(),
                                 .body_end = feed_end(),
                                 .date = date.now()};
    host::ResponseBytes bytes;
    bytes.set_first_piece(response, head, std::exchange(response.body, {}));
    output += bytes.head + bytes.body;
    is_feed = true;
  }

  void continue_feed(FeedPiece piece) {
    host::ResponseBytes bytes;
    bytes.set_piece(std::move(piece.bytes), feed_end(), piece.state == FeedPiece::State::ended);
    output += bytes.head + bytes.body;
    is_feed = piece.state == FeedPiece::State::open;
    is_last = !is_feed;
  }

  [[nodiscard]] host::BodyEnd feed_end() const {
    return parser.http_1_0() ? host::BodyEnd::end_of_connection : host::BodyEnd::last_chunk;
  }

  void flush() {
    while (!is_closed && sent < output.size()) {
      const ssize_t count =
          ::send(socket.get(), output.data() + sent, output.size() - sent, MSG_NOSIGNAL);
      if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
      if (count < 0) is_closed = true;
      if (count > 0) sent += static_cast<std::size_t>(count);
    }
    output = std::string();
    sent = 0;
    is_closed = is_closed || is_last;
  }

  // The client gets ECONNRESET, as from a process that has died.
  void reset() {
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    is_closed = true;
  }

  [[nodiscard]] bool can_parse() const {
    return has_new_input && !is_waiting && output.empty() && !is_closed;
  }

  Descriptor socket;
  std::size_t port;
  std::uint64_t number;
  host::HttpParser parser{{.body_bytes_max = kBodyBytesMax}};
  host::DateLine date;
  std::string input;
  std::string output;
  std::size_t sent = 0;
  Scheduler::Ticket ticket = 0;  // While `is_waiting`.
  std::uint64_t feed = 0;        // The request's ID in the session, while `is_feed`.
  bool is_receiving = false;     // It has a part of a request.
  bool has_new_input = false;
  bool is_waiting = false;
  bool is_feed = false;  // It is sending a change feed, and `is_waiting` stays true.
  bool is_head = false;
  bool has_continued = false;  // "100 Continue" was sent for this request.
  bool is_last = false;        // The connection closes once `output` is sent.
  bool has_input_ended = false;
  bool is_closed = false;
};

HttpFront::HttpFront(const Ports& ports, Session& session, Scheduler& scheduler)
    : ports_(ports),
      session_(session),
      scheduler_(scheduler),
      connections_max_(connection_limit()) {
  if (!session.options().follows_real_time || session.options().start_time) return;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  session.set_wall_clock({std::chrono::ceil<milliseconds>(now).count()});
}

HttpFront::~HttpFront() = default;

Duration HttpFront::patience(std::chrono::milliseconds wait) const {
  if (std::ranges::any_of(connections_, &Connection::can_parse)) return {};
  if (scheduler_.has_delays()) wait = std::min(wait, kTimeSlice);
  const bool is_busy = scheduler_.has_work();
  if (session_.options().follows_real_time)
    return std::min(wait, is_busy ? kRealTimeSlice : kTimeSlice);
  if (!is_busy && !session_.features().is_watched()) return wait;
  if (const auto pacing = pacer_.patience()) return std::min<Duration>(*pacing, wait);
  if (!is_busy || background_.holds_time()) return background_.patience(wait);
  return scheduler_.is_paced() ? kTimeSlice : std::chrono::milliseconds();
}

bool HttpFront::poll_sockets(Duration wait, const std::vector<int>& also) {
  std::vector<pollfd> fds;
  const auto watch = [&fds](int fd, int events) {
    fds.push_back({.fd = fd, .events = static_cast<short>(events), .revents = 0});
  };
  for (const Connection& each : connections_) {
    const bool reads = !each.has_input_ended && each.input.size() < kReadAheadMax;
    watch(each.socket.get(), (reads ? POLLIN : 0) | (each.output.empty() ? 0 : POLLOUT));
  }
  const std::size_t first_port = fds.size();
  for (const Descriptor& socket : ports_.sockets)
    watch(socket.get(), connections_.size() < connections_max_ ? POLLIN : 0);
  watch(background_.descriptor(), POLLIN);
  for (const int fd : also) watch(fd, POLLIN);
  const timespec timeout{.tv_sec = wait / seconds(1),
                         .tv_nsec = wait % seconds(1) / std::chrono::nanoseconds(1)};
  ::ppoll(fds.data(), fds.size(), &timeout, nullptr);
  // A request must not arrive in the past.
  follow_real_time();

  bool has_news = std::any_of(fds.begin(), fds.end() - std::ssize(also),
                              [](const pollfd& each) { return each.revents != 0; });
  auto polled = fds.begin();
  for (Connection& each : connections_) {
    const int events = (polled++)->revents;
    if ((events & (POLLERR | POLLHUP)) != 0) each.is_closed = true;
    if ((events & POLLIN) != 0) receive(each);
    has_news = has_news || each.can_parse();
    if (each.can_parse()) parse(each);
    if (each.is_feed && each.has_input_ended) each.is_closed = true;
    if (each.is_closed) disconnect(each);
    if (each.is_waiting && each.has_input_ended && (events & POLLIN) != 0)
      scheduler_.give_up(each.ticket, real_now());
  }
  for (std::size_t port = 0; port < ports_.sockets.size(); ++port)
    if (fds[first_port + port].revents != 0) accept_on(port);
  return has_news;
}

bool HttpFront::continue_feeds() {
  bool has_news = false;
  for (Connection& each : connections_) {
    if (!each.is_feed || !each.output.empty()) continue;
    each.continue_feed(session_.features().feeds().take(each.feed));
    has_news = has_news || !each.output.empty() || each.is_last;
  }
  return has_news;
}

void HttpFront::disconnect(Connection& connection) {
  if (!std::exchange(connection.is_waiting, false)) return;
  scheduler_.disconnect(connection.ticket);
  if (connection.feed != 0) session_.disconnect(connection.feed);
  connection.is_feed = false;
}

void HttpFront::close_connections() {
  for (Connection& each : connections_) disconnect(each);
  connections_.clear();
}

void HttpFront::serve_once(std::chrono::milliseconds wait, const std::vector<int>& also) {
  const std::uint64_t replies = scheduler_.replies();
  const bool has_news = poll_sockets(patience(wait), also);
  scheduler_.expire_delays(real_now());
  if (has_news || scheduler_.replies() != replies) pacer_.disturb();
  background_.exchange();
  pass_time();
  background_.exchange();
  if (scheduler_.replies() != replies) pacer_.disturb();
  for (auto each = connections_.begin(); each != connections_.end();) {
    each->flush();
    // A client that has only shut down its sending side still gets its responses.
    const bool is_idle = !each->is_waiting && each->output.empty() && !each->has_new_input;
    if (!each->is_closed && !(each->has_input_ended && is_idle)) {
      ++each;
      continue;
    }
    disconnect(*each);
    each = connections_.erase(each);
  }
}

void HttpFront::accept_on(std::size_t port) {
  while (connections_.size() < connections_max_) {
    Descriptor socket(
        ::accept4(ports_.sockets[port].get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (socket.get() < 0) return;
    const int on = 1;
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    connections_.emplace_back(std::move(socket), port, ++accepted_);
  }
}

void HttpFront::receive(Connection& connection) {
  std::array<char, 1U << 16U> buffer;
  const ssize_t count = ::recv(connection.socket.get(), buffer.data(), buffer.size(), 0);
  if (count < 0 && errno != EAGAIN && errno != EINTR) connection.is_closed = true;
  if (count == 0) connection.has_input_ended = true;
  if (count <= 0) return;
  connection.input.append(buffer.data(), static_cast<std::size_t>(count));
  connection.has_new_input = true;
}

void HttpFront::parse(Connection& connection) {
  using State = host::HttpParser::State;
  host::HttpParser& parser = connection.parser;
  const auto wants_more = [&] {
    return parser.state() == State::header || parser.state() == State::body;
  };
  for (std::size_t used = 1; used > 0 && wants_more() && !connection.input.empty();) {
    used = parser.put(connection.input);
    connection.input.erase(0, used);
  }
  connection.has_new_input = !wants_more() && !connection.input.empty();
  connection.is_receiving = wants_more();
  connection.is_head = parser.state() == State::done && parser.request().method == "HEAD";
  if (parser.state() == State::refused)
    return connection.respond(api::text_response(parser.refusal_status(), parser.refusal_text()),
                              false);
  // The parser leaves the size of a restore to its caller.
  if (parser.request().body.size() > kBodyBytesMax)
    return connection.respond(
        api::text_response(413, "the simulator takes request bodies of at most 256 MiB"), false);
  if (parser.state() == State::done) return dispatch(connection);
  if (parser.state() == State::body && parser.expects_continue() &&
      !std::exchange(connection.has_continued, true))
    connection.output = "HTTP/1.1 100 Continue\r\n\r\n";
}

void HttpFront::dispatch(Connection& connection) {
  const bool keep_alive = connection.parser.keep_alive();
  api::Request request = std::move(connection.parser.request());
  if (connection.port == ports_.node_addresses.size())
    return connection.respond(handle_control(session_, request), keep_alive);
  if (scheduler_.is_liveness_check(request, real_now()))
    return connection.respond(with_clock({}, session_), keep_alive);
  background_.note_request();
  connection.is_waiting = true;
  connection.ticket = scheduler_.arrive(
      connection.port, connection.number, std::move(request),
      [this, &connection, keep_alive](std::uint64_t id, std::optional<api::Response> response) {
        if (response && session_.features().feeds().contains(id)) {
          connection.feed = id;
          return connection.begin_feed(std::move(*response));
        }
        connection.is_waiting = false;
        if (!response) return connection.reset();
        connection.respond(with_clock(std::move(*response), session_), keep_alive);
      },
      real_now());
}

Duration HttpFront::take_elapsed() {
  const auto now = std::chrono::steady_clock::now();
  return now - std::exchange(time_passed_at_, now);
}

void HttpFront::follow_real_time() {
  if (session_.options().follows_real_time) session_.advance(std::min(take_elapsed(), kCatchUpMax));
}

void HttpFront::pass_time() {
  if (session_.options().follows_real_time) {
    follow_real_time();
    scheduler_.act(real_now(), {});
    continue_feeds();
    return;
  }
  const Duration elapsed = take_elapsed();
  const bool has_feeds = std::ranges::any_of(connections_, &Connection::is_feed);
  if (!scheduler_.has_work() && !session_.features().is_watched() && !has_feeds) return;
  const bool is_transferring = std::ranges::any_of(connections_, [](const Connection& each) {
    return each.is_receiving || !each.output.empty();
  });
  if (!pacer_.may_act(is_transferring)) return;
  // Changes wake the application as a response does, so the two are not sent together.
  if (scheduler_.is_ordering() && continue_feeds()) return pacer_.disturb();
  const std::uint64_t replies = scheduler_.replies();
  if (!scheduler_.has_work() || background_.holds_time())
    background_.pass_time(elapsed);
  else  // Other clients' traffic ends the wait in poll() early.
    scheduler_.act(real_now(), std::min<Duration>(elapsed, kTimeSlice));
  if ((!scheduler_.is_ordering() || scheduler_.replies() == replies) && continue_feeds())
    pacer_.disturb();
}

}  // namespace lockstep::sim
