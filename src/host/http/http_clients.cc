#include "host/http/http_clients.h"

#include <poll.h>

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

#include "host/http/http_session.h"
#include "host/os/hardware.h"

namespace lockstep::host {

namespace {

// Shorter behind a crowd: the loop looks at 128 sockets between two, and a peer's may be the last.
constexpr Duration kSliceTime = milliseconds(3);
constexpr Duration kCrowdedSliceTime = microseconds(500);
constexpr std::size_t kCrowd = 64;
constexpr Duration kWatchInterval = milliseconds(25);
// Before that a request whose body is still coming gives way to no new connection.
constexpr Duration kTimeForBody = seconds(1);
// So many are looked at for one that may go: that is done for each new connection.
constexpr std::ptrdiff_t kLookedAtMax = 256;
// A connection that was accepted just before a drain has this long to begin its request.
constexpr Duration kDrainGrace = milliseconds(50);

}  // namespace

HttpClients::HttpClients(std::shared_ptr<HttpThreads> the_threads, HttpOptions the_options,
                         Loop& raft_loop, std::unique_ptr<Loop> the_own_loop)
    : own_loop(std::move(the_own_loop)),
      loop(own_loop ? *own_loop : raft_loop),
      threads(std::move(the_threads)),
      options(std::move(the_options)),
      to_raft(own_loop ? std::make_shared<Mailbox>(loop, raft_loop) : nullptr),
      from_raft(own_loop ? std::make_shared<Mailbox>(raft_loop, loop) : nullptr) {}

HttpClients::List::iterator HttpClients::enter(HttpSession& session, Doing doing) {
  const auto place = list(doing).insert(list(doing).end(), &session);
  ++count_;
  hold(0, session.held());
  lists_changed();
  return place;
}

void HttpClients::change(List::iterator place, Doing from, Doing to) {
  list(to).splice(list(to).end(), list(from), place);
  lists_changed();
}

void HttpClients::leave(List::iterator place, Doing doing) {
  hold((*place)->held(), 0);
  --count_;
  list(doing).erase(place);
  lists_changed();
}

void HttpClients::lists_changed() {
  idle_count_.store(list(Doing::idle).size(), std::memory_order_relaxed);
  if (!list(Doing::waiting).empty())
    watch_waiting();
  else if (drained_ && list(Doing::idle).empty() && list(Doing::sending).empty() &&
           list(Doing::taking).empty())
    loop.post(std::exchange(drained_, nullptr));
}

void HttpClients::hold(std::uint64_t before, std::uint64_t now) {
  const auto unreserved = [](std::uint64_t bytes) {
    return bytes > kUnreservedBytesMax ? 0 : bytes;
  };
  unreserved_bytes_.store(unreserved_bytes_ + unreserved(now) - unreserved(before),
                          std::memory_order_relaxed);
}

void HttpClients::read_in_turn(std::shared_ptr<HttpSession> session) {
  to_read_.push_back(std::move(session));
  if (to_read_.size() == 1) next_to_read();
}

void HttpClients::write_in_turn(std::shared_ptr<HttpSession> session) {
  to_write_.push_back(std::move(session));
  if (to_write_.size() == 1) next_to_write();
}

void HttpClients::work_in_turn(HttpSession& session, Work work) {
  if (!slice_.is_over) return work_now(session, work);
  to_work_.emplace_back(session.shared_from_this(), work);
}

void HttpClients::work_now(HttpSession& session, Work work) {
  const TimePoint began = loop.now();
  std::invoke(work, session);
  slice_.time += boot_time() - began;
  const Duration most = to_work_.size() < kCrowd ? kSliceTime : kCrowdedSliceTime;
  if (slice_.time >= most && !std::exchange(slice_.is_over, true)) next_slice();
}

void HttpClients::next_slice() {
  loop.post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->slice_ = {};
    while (!self->to_work_.empty() && !self->slice_.is_over) {
      const auto [session, work] = std::move(self->to_work_.front());
      self->to_work_.pop_front();
      self->loop.begin_turn();
      self->work_now(*session, work);
    }
  });
}

void HttpClients::next_to_read() {
  loop.post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->to_read_.empty()) return;
    if (serve_first(self->to_read_, &HttpSession::read_now)) self->next_to_read();
  });
}

void HttpClients::next_to_write() {
  loop.post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->to_write_.empty()) return;
    if (serve_first(self->to_write_, &HttpSession::write_now)) self->next_to_write();
  });
}

// True: more are waiting.
bool HttpClients::serve_first(Line& line, void (HttpSession::*go_on)()) {
  std::invoke(go_on, std::exchange(line.front(), nullptr));
  // Legal: that closed them all.
  if (!line.empty()) line.pop_front();
  return !line.empty();
}

void HttpClients::make_room(std::size_t newcomers) {
  if (dispensable() == nullptr) return dismiss_for(newcomers);
  for (std::ptrdiff_t i = 0; std::cmp_less(i, newcomers) && i < kLookedAtMax; ++i)
    if (HttpSession* const other = dispensable()) other->close();
}

// One may ask to wait for a day, for an index that never comes. None for a while after the last
// look: who was dismissed then takes up to a second to go.
void HttpClients::dismiss_for(std::size_t newcomers) {
  loop.begin_turn();
  if (loop.now() - dismissed_at_ < options.wait_when_full / 5) return;
  dismissed_at_ = loop.now();
  std::vector<HttpSession*> all;
  for (HttpSession* each : list(Doing::waiting)) {
    if (loop.now() - each->asked_at() < options.wait_when_full) break;
    if (!each->streams() && !each->has_left() && !each->awaits_write()) all.push_back(each);
  }
  for (HttpSession* each : std::span(all).last(std::min(newcomers, all.size()))) each->dismiss();
}

HttpSession* HttpClients::dispensable() {
  if (!list(Doing::idle).empty()) return list(Doing::idle).front();
  auto sending = std::views::take(list(Doing::sending), kLookedAtMax);
  const auto asking = std::ranges::find_if(
      sending, [](const HttpSession* session) { return !session->has_asked(); });
  if (asking != sending.end()) return *asking;
  loop.begin_turn();
  HttpSession* least = nullptr;
  for (HttpSession* session : sending) {
    if (loop.now() - session->asked_at() < kTimeForBody) break;
    if (least == nullptr || session->held() < least->held()) least = session;
  }
  return least;
}

// Closing may destroy a session, which takes it out of its list.
std::vector<std::shared_ptr<HttpSession>> HttpClients::all(std::initializer_list<Doing> doing) {
  std::vector<std::shared_ptr<HttpSession>> sessions;
  for (const Doing each : doing) {
    for (HttpSession* session : list(each)) sessions.push_back(session->shared_from_this());
  }
  return sessions;
}

// While anybody waits.
void HttpClients::watch_waiting() {
  if (std::exchange(watching_, true)) return;
  loop.at(loop.now() + kWatchInterval, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->watching_ = false;
    self->find_departed();
    if (!self->list(Doing::waiting).empty()) self->watch_waiting();
  });
}

// Nothing is read from those that wait, so their sockets are asked; all at once, and only those
// that have waited for a while.
void HttpClients::find_departed() {
  std::vector<pollfd> sockets;
  std::vector<HttpSession*> sessions;
  sockets.reserve(list(Doing::waiting).size());
  sessions.reserve(list(Doing::waiting).size());
  for (HttpSession* session : list(Doing::waiting)) {
    if (loop.now() - session->asked_at() < kWatchInterval / 2) break;
    if (session->has_left()) continue;
    sockets.push_back({.fd = session->socket(), .events = POLLRDHUP, .revents = 0});
    sessions.push_back(session);
  }
  if (sockets.empty() || ::poll(sockets.data(), sockets.size(), 0) <= 0) return;
  for (std::size_t i = 0; i < sockets.size(); ++i)
    if (sockets[i].revents != 0) sessions[i]->client_left();
}

void HttpClients::close_silent() {
  const TimePoint now = loop.now();
  // They all may be so for as long, and stand in the order in which they began to.
  while (!list(Doing::idle).empty() && list(Doing::idle).front()->deadline() <= now)
    list(Doing::idle).front()->close();
  for (const auto& session : all({Doing::sending, Doing::taking, Doing::leaving}))
    session->close_if_silent(now);
}

void HttpClients::drain(std::function<void()> drained) {
  stopping = true;
  loop.at(loop.now() + kDrainGrace, [weak = weak_from_this()] {
    if (const auto self = weak.lock())
      for (const auto& session : self->all({Doing::idle})) session->close();
  });
  drained_ = std::move(drained);
  lists_changed();
}

void HttpClients::close_all() {
  stopping = true;
  drained_ = nullptr;
  for (const auto& session :
       all({Doing::idle, Doing::sending, Doing::waiting, Doing::taking, Doing::leaving}))
    session->close();
  to_read_.clear();
  to_write_.clear();
  to_work_.clear();
}

}  // namespace lockstep::host
