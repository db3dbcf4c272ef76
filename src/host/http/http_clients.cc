#include "host/http/http_clients.h"

#include <poll.h>

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

#include "host/http/http_session.h"
#include "host/os/hardware.h"
#include "host/runtime/loop.h"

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
constexpr std::uint64_t kShortBytes = 16u << 10;

}  // namespace

HttpClients::HttpClients(Loop& the_loop, HttpOptions the_options, Handle the_handler)
    : loop(the_loop), options(the_options), handle(std::move(the_handler)) {}

HttpClients::List::iterator HttpClients::enter(HttpSession& session) {
  ++connected_;
  return list(Doing::idle).insert(list(Doing::idle).end(), &session);
}

void HttpClients::change(List::iterator place, Doing from, Doing to) {
  list(to).splice(list(to).end(), list(from), place);
  if (to == Doing::gone) --connected_;
  if (to == Doing::waiting) watch_waiting();
  if (stopping) check_drained();
}

void HttpClients::leave(List::iterator place, Doing doing) {
  if (doing != Doing::gone) --connected_;
  list(doing).erase(place);
  if (stopping) check_drained();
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

// Streams are no more than there are lanes. They alone may fill what reads always leave, and
// clients that take what they get would be cut off for the memory of their own reads.
std::uint64_t HttpClients::may_hold() const {
  if (!options.memory) return options.held_bytes_max;
  return std::min(options.held_bytes_max,
                  options.memory->left_for_connections(streams_ * kStreamBytes));
}

// Whether a request that holds so many bytes, of `all`, may go on. Half as many again are SQLite's
// when it is applied, after the write that is now; and an eighth is left to the answers of others.
// One that is nearly alone may take all: it would be refused for ever.
bool HttpClients::admits(std::uint64_t request, std::uint64_t all) const {
  const std::uint64_t room = may_hold();
  const std::uint64_t left =
      options.memory ? options.memory->left_for_requests(streams_ * kStreamBytes) : room;
  const std::uint64_t applied = room - std::min(room, left);
  return all + std::max(request / 2, applied) <= room - room / 8 ||
         (all + applied <= room && all - request <= room / 8);
}

std::uint64_t HttpClients::least_to_shed() const {
  const std::size_t could_go = list(Doing::sending).size() + list(Doing::taking).size();
  return could_go * kShortBytes <= may_hold() / 16 ? kShortBytes : 0;
}

void HttpClients::make_room() {
  const std::uint64_t least = least_to_shed();
  while (held_ > may_hold() && (turn_one_away(least) || cut_one(least))) {
  }
}

void HttpClients::make_room_for(const HttpSession& asking) {
  const std::uint64_t least = least_to_shed();
  while (asking.held() >= kShortBytes && !admits(asking.held(), held_) && turn_one_away(least)) {
    dismiss_heaviest();
  }
  make_room();
}

// One may ask to wait for a day, for an index that never comes. None for a while after the last
// look: who was dismissed then takes up to a second to go.
std::vector<HttpSession*> HttpClients::lingerers() {
  std::vector<HttpSession*> found;
  if (loop.now() - dismissed_at_ < options.wait_when_full / 5) return found;
  dismissed_at_ = loop.now();
  for (HttpSession* each : list(Doing::waiting)) {
    if (loop.now() - each->asked_at() < options.wait_when_full) break;
    if (!each->is_fed() && !each->has_left() && !each->awaits_write()) found.push_back(each);
  }
  return found;
}

void HttpClients::dismiss_for(std::size_t newcomers) {
  loop.begin_turn();
  const std::vector<HttpSession*> all = lingerers();
  for (HttpSession* each : std::span(all).last(std::min(newcomers, all.size()))) each->dismiss();
}

// As many as leave half of the room to others.
void HttpClients::dismiss_heaviest() {
  std::vector<HttpSession*> all = lingerers();
  if (all.size() < 2) return;  // One that is alone may take all.
  std::ranges::sort(all, {}, &HttpSession::held);
  std::uint64_t bytes = 0;
  for (HttpSession* each : all)
    if (bytes += each->held(); bytes > may_hold() / 2) each->dismiss();
}

bool HttpClients::turn_one_away(std::uint64_t least) {
  const List& sending = list(Doing::sending);
  const auto longest = std::ranges::max_element(sending, {}, &HttpSession::held);
  if (longest == sending.end() || (*longest)->held() < least) return false;
  (*longest)->turn_away();
  return true;
}

bool HttpClients::cut_one(std::uint64_t least) {
  const auto held = [](const HttpSession* session) {
    return session->is_fed() ? 0 : session->held();
  };
  const List& taking = list(Doing::taking);
  const auto longest = std::ranges::max_element(taking, {}, held);
  // Not one that was just turned away, and is yet to be told.
  if (longest == taking.end() || held(*longest) <= least) return false;
  (*longest)->close();
  return true;
}

std::shared_ptr<void> HttpClients::take_memory(std::uint64_t bytes, api::MemoryFor what) {
  const auto fits = [&] {
    return what == api::MemoryFor::request ? admits(bytes, held_ + bytes)
                                           : held_ + bytes <= may_hold();
  };
  while (!fits())
    if (!turn_one_away(bytes + 1)) return nullptr;
  hold(0, bytes);
  return {static_cast<void*>(this), [weak = weak_from_this(), bytes](void*) {
            if (const auto self = weak.lock()) self->hold(bytes, 0);
          }};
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

void HttpClients::close_unoccupied() {
  for (const auto& session : all({Doing::idle, Doing::sending})) session->close();
}

void HttpClients::close_all() {
  for (const auto& session :
       all({Doing::idle, Doing::sending, Doing::waiting, Doing::taking, Doing::leaving}))
    session->close();
  to_read_.clear();
  to_write_.clear();
  to_work_.clear();
}

void HttpClients::check_drained() {
  if (!drained || !list(Doing::waiting).empty() || !list(Doing::taking).empty()) return;
  loop.post(std::exchange(drained, nullptr));
}

}  // namespace lockstep::host
