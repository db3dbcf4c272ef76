// HttpClients: the connections of one HTTP server, by what their clients are doing, and what they
// make this process hold together. It says who goes when others need the room: whoever asks for
// nothing, before whoever has not finished asking, before who has waited long for a read or an
// index. A client that waits for a write is never evicted. Strand thread.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <initializer_list>
#include <list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/handler.h"
#include "api/request/audit.h"
#include "base/time.h"
#include "host/http/http_message.h"
#include "sql/limits/memory_budget.h"

namespace lockstep::host {

class HttpSession;
class Loop;

// Silence ends a connection, slowness does not.
struct HttpOptions {
  std::uint64_t body_bytes_max = 256u << 20;
  std::uint32_t header_bytes_max = 1u << 20;
  // What is held of all requests and answers at one time. Beyond it the longest request that is
  // still being sent gets 503; and if there is none, the longest answer that is not taken is cut.
  std::uint64_t held_bytes_max = 1u << 30;
  // Of as many bytes, if they are shared with reads.
  std::shared_ptr<sql::MemoryBudget> memory = {};
  // Beyond: idle clients go, else the new ones wait in the kernel's queue.
  std::size_t connections_max = 8192;
  // Who is told of refused handshakes; with one, api::Request::client says who asks. Outlives the
  // server.
  api::Audit* audit = nullptr;
  Duration idle_timeout = seconds(600);  // between two requests
  Duration send_timeout = seconds(60);   // without a byte of a request that has begun
  Duration take_timeout = seconds(60);   // without taking a byte of the answer
  Duration wait_when_full = seconds(5);  // for an answer, while others need its memory or its place
};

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

  HttpClients(Loop& loop, HttpOptions options, Handle handle);

  // A connection is there; it does something else now, and stands last among those that do; it is
  // destroyed. From those that wait for an answer it is noticed within 50 ms if they go away.
  [[nodiscard]] List::iterator enter(HttpSession& session);
  void change(List::iterator place, Doing from, Doing to);
  void leave(List::iterator place, Doing doing);
  // Open sockets.
  [[nodiscard]] std::size_t connected() const { return connected_; }
  [[nodiscard]] bool full() const { return connected_ >= options.connections_max; }

  // A session holds `now` bytes instead of `before`.
  void hold(std::uint64_t before, std::uint64_t now) {
    held_ += now - before;
    if (options.memory) options.memory->connections_hold(held_);
  }
  // What is held of an answer that goes out in pieces, about.
  static constexpr std::uint64_t kStreamBytes = 1u << 20;
  // One more of those that a lane is still making, or one less.
  void count_stream(bool begins) { begins ? ++streams_ : --streams_; }
  [[nodiscard]] std::uint64_t held() const { return held_; }
  // See api::HandlerOptions::take_memory. Longer requests that are still being sent give way.
  [[nodiscard]] std::shared_ptr<void> take_memory(std::uint64_t bytes, api::MemoryFor what);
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
  // Ends requests that are being sent, the longest first, then answers that are being taken, until
  // what is held fits. Short ones stay while they are few: to end them would gain nothing. So do
  // answers that a lane is still making.
  void make_room();
  // Likewise, where the request of this one has grown. That may have to go before all is full; and
  // then so do requests that have waited long, if they hold most of the room.
  void make_room_for(const HttpSession& asking);
  // The connection that may go for another: which has asked for nothing for the longest time, or
  // has been sending the header of its request, or else has sent the least of a body that takes
  // long; of the last two, among those that began first. Null: there is none.
  [[nodiscard]] HttpSession* dispensable();
  // There is none for so many who want to connect: as many requests that have waited long end soon,
  // those that lose least by it.
  void dismiss_for(std::size_t newcomers);

  // Closes those that have been silent for too long; those with no request in work; all.
  void close_silent();
  void close_unoccupied();
  void close_all();
  void check_drained();

  Loop& loop;
  const HttpOptions options;
  Handle handle;
  DateLine date;
  CommonLines common;
  std::uint64_t requests = 0;  // handed to the handler so far
  bool stopping = false;       // takes no further requests
  // Called once, as a turn of its own, when no request is in work any more.
  std::function<void()> drained;

 private:
  // The first may be null: it has its turn.
  using Line = std::deque<std::shared_ptr<HttpSession>>;
  struct Slice {
    Duration time{};
    bool is_over = false;  // and the next one is posted
  };

  [[nodiscard]] std::uint64_t may_hold() const;
  [[nodiscard]] bool admits(std::uint64_t request, std::uint64_t all) const;
  [[nodiscard]] std::uint64_t least_to_shed() const;
  // The longest, unless it holds less than `least`. False: there is none.
  bool turn_one_away(std::uint64_t least);
  bool cut_one(std::uint64_t least);
  void next_to_read();
  void next_to_write();
  void work_now(HttpSession& session, Work work);
  void next_slice();
  [[nodiscard]] std::vector<HttpSession*> lingerers();
  void dismiss_heaviest();
  static bool serve_first(Line& line, void (HttpSession::*go_on)());
  void watch_waiting();
  void find_departed();
  [[nodiscard]] List& list(Doing doing) { return lists_[static_cast<std::size_t>(doing)]; }
  [[nodiscard]] const List& list(Doing doing) const {
    return lists_[static_cast<std::size_t>(doing)];
  }
  [[nodiscard]] std::vector<std::shared_ptr<HttpSession>> all(std::initializer_list<Doing> doing);

  std::array<List, 6> lists_;
  std::size_t connected_ = 0;
  std::uint64_t held_ = 0;
  std::uint64_t streams_ = 0;
  bool watching_ = false;
  Line to_read_;
  Line to_write_;
  std::deque<std::pair<std::shared_ptr<HttpSession>, Work>> to_work_;
  Slice slice_;
  TimePoint dismissed_at_{};
};

}  // namespace lockstep::host
