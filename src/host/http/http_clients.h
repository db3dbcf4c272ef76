// HttpClients: the connections of an HTTP server that one thread serves, by what their clients are
// doing. At the connection limit it evicts an idle connection, then an unfinished request, then a
// read that has waited long. A client that waits for a write is never evicted. Its own thread only,
// unless a method says otherwise.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <initializer_list>
#include <list>
#include <memory>
#include <utility>
#include <vector>

#include "api/handler.h"
#include "base/time.h"
#include "host/http/http_message.h"
#include "host/http/http_options.h"
#include "host/runtime/loop.h"
#include "host/runtime/mailbox.h"

namespace lockstep::host {

class HttpSession;
class HttpThreads;

class HttpClients : public std::enable_shared_from_this<HttpClients> {
 public:
  using Handle = std::function<void(api::Request&&, api::Responder&&)>;
  enum class Doing : unsigned char {
    idle,     // nothing of a request has come
    sending,  // a request
    waiting,  // for the answer
    taking,   // the answer
    leaving,  // after a refusal: whatever it still sends is thrown away
    gone,     // the connection is closed
  };
  using List = std::list<HttpSession*>;

  // An I/O thread has an `own_loop`; the Raft thread does not.
  HttpClients(std::shared_ptr<HttpThreads> threads, HttpOptions options, Loop& raft_loop,
              std::unique_ptr<Loop> own_loop);
  [[nodiscard]] bool is_on_raft_thread() const { return own_loop == nullptr; }

  // These add a connection, move it to the end of the list of its new state, and remove it. The
  // disconnect of a client that waits for a response is noticed within 50 ms.
  [[nodiscard]] List::iterator enter(HttpSession& session, Doing doing);
  void change(List::iterator place, Doing from, Doing to);
  void leave(List::iterator place, Doing doing);
  // The numbers of idle and of all connections. Any thread.
  [[nodiscard]] std::pair<std::size_t, std::size_t> idle_and_all() const {
    return {idle_count_.load(), count_.load()};
  }

  // A session holds `now` bytes instead of `before`.
  void hold(std::uint64_t before, std::uint64_t now);
  // What the sessions hold outside the memory budget. Any thread.
  [[nodiscard]] std::uint64_t unreserved_bytes() const { return unreserved_bytes_; }
  // Reads on, soon. Who sends much stands in line: of all of them one is read at a time, and
  // between two whatever else is ready.
  void read_in_turn(std::shared_ptr<HttpSession> session);
  // Has it do what takes a processor for a while, in a turn: at once, unless such work has had its
  // slice since the loop last looked at its sockets. Else thousands of requests that come together,
  // each of them short, would all be before the next heartbeat.
  using Work = void (HttpSession::*)();
  void work_in_turn(HttpSession& session, Work work);
  // Writes on, likewise: a short request waits for one piece of the long answers, not one of each.
  void write_in_turn(std::shared_ptr<HttpSession> session);
  // The connection that may go for another: which has asked for nothing for the longest time, or
  // has been sending the header of its request, or else has sent the least of a body that takes
  // long; of the last two, among those that began first. Null: there is none.
  [[nodiscard]] HttpSession* dispensable();
  // Closes dispensable connections for `newcomers`. If there is none, it cancels as many requests
  // that have waited long, the newest first.
  void make_room(std::size_t newcomers);

  void close_silent();
  void close_all();
  // Closes the connections that are idle after a short grace period, and calls `drained` as a turn
  // of its own when the others have their responses.
  void drain(std::function<void()> drained);

  const std::unique_ptr<Loop> own_loop;
  Loop& loop;
  const std::shared_ptr<HttpThreads> threads;
  const HttpOptions options;
  // Both are null on the Raft thread.
  const std::shared_ptr<Mailbox> to_raft;
  const std::shared_ptr<Mailbox> from_raft;
  DateLine date;
  CommonLines common;
  bool stopping = false;  // takes no further requests

 private:
  // The first may be null: it has its turn.
  using Line = std::deque<std::shared_ptr<HttpSession>>;
  struct Slice {
    Duration time{};
    bool is_over = false;  // and the next one is posted
  };

  void lists_changed();
  void next_to_read();
  void next_to_write();
  void work_now(HttpSession& session, Work work);
  void next_slice();
  void dismiss_for(std::size_t newcomers);
  static bool serve_first(Line& line, void (HttpSession::*go_on)());
  void watch_waiting();
  void find_departed();
  [[nodiscard]] List& list(Doing doing) { return lists_[static_cast<std::size_t>(doing)]; }
  [[nodiscard]] std::vector<std::shared_ptr<HttpSession>> all(std::initializer_list<Doing> doing);

  std::array<List, 6> lists_;
  std::atomic<std::size_t> idle_count_ = 0;
  std::atomic<std::size_t> count_ = 0;
  std::atomic<std::uint64_t> unreserved_bytes_ = 0;
  std::function<void()> drained_;
  bool watching_ = false;
  Line to_read_;
  Line to_write_;
  std::deque<std::pair<std::shared_ptr<HttpSession>, Work>> to_work_;
  Slice slice_;
  TimePoint dismissed_at_{};
};

}  // namespace lockstep::host
