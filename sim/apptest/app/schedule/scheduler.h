// Scheduler stands between the application and its session. It holds the requests of concurrent
// clients, chooses which goes next, and releases one response at a time, either at once or after
// other clients' turns. Its caller lets it act only while the whole application is blocked, so the
// order depends on nothing but the seed.
//
// With OrderChoice::Kind::arrival, it holds nothing and may act at any time. It reads no clock: the
// caller passes the real time, measured from any fixed moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/apptest/app/clients/order.h"
#include "sim/apptest/app/schedule/client_names.h"
#include "sim/apptest/app/schedule/strategy.h"
#include "sim/apptest/app/session.h"

namespace lockstep::sim {

// Sockets are polled again after this much virtual time.
inline constexpr auto kTimeSlice = std::chrono::milliseconds(10);

struct ScheduleOptions {
  OrderChoice order = {};
  // In real time. A delayed request's connection is reset if its client has not given up by then.
  Duration delay_limit = seconds(1);
  // In real time. A request is held for at most this long for threads that sleep or compute.
  Duration sleep_limit = milliseconds(1'500);
  // At most this much of a pause_client fault also passes in real time.
  Duration pause_limit = seconds(2);
};

class Scheduler {
 public:
  using Ticket = std::uint64_t;
  // Gets the request's ID in the session, and the response, or nothing for a reset.
  using Reply = std::move_only_function<void(std::uint64_t, std::optional<api::Response>)>;
  // Why the scheduler should not act yet, although the application is blocked.
  enum class Wait : std::uint8_t {
    none,
    successor,  // The last released client has sent nothing. It may have ended, or be asleep.
    retry,      // Likewise, but its request failed, so it is probably backing off.
    replayed,   // The order to replay names a client that has no request.
    timeout,    // That order names a client that is waiting for a delayed response.
    sleeper,    // A thread that sleeps or computes could send a request that races with these.
    pause,      // A paused client's next write is held, and pause_length() should pass.
  };

  // `session` outlives it.
  Scheduler(Session& session, ScheduleOptions options);

  // `reply` is called at most once, in act(), give_up() or expire_delays().
  Ticket arrive(std::size_t node, std::uint64_t connection, api::Request request, Reply reply,
                Duration real_now);
  // The client has closed its sending side, which may mean that its timeout has passed.
  void give_up(Ticket ticket, Duration real_now);
  // The connection is gone, and the ticket's reply will not be called.
  void disconnect(Ticket ticket);
  void expire_delays(Duration real_now);

  // Assigns the new requests to clients, and says whether to wait for another.
  Wait prepare(Duration real_now);
  // That wait has ended without a request.
  void stop_waiting(Wait wait, Duration real_now);
  // Ends Wait::pause before any real time has passed.
  void skip_pause();
  // Releases a response, or submits a request, or lets time pass. If open requests wait for a
  // client's transaction, at most `paced` passes.
  void act(Duration real_now, Duration paced);

  // The command has ended. What it has sent still reaches the cluster.
  void submit_remaining();

  // A fault wants the application killed. Nothing happens until restart() is called.
  [[nodiscard]] bool wants_kill() const { return wants_kill_; }
  // The application's processes are new. Precondition: every ticket is disconnected.
  void restart();
  // From now on, requests are served as they arrive, and are not part of the order.
  void stop_ordering() { is_ordering_ = false; }

  [[nodiscard]] const ScheduleOptions& options() const { return options_; }
  // The option, or less once a client has timed out on a held request.
  [[nodiscard]] Duration sleep_limit() const { return sleep_limit_; }
  [[nodiscard]] Duration pause_length() const { return pause_ ? pause_->length : Duration(); }
  // The real time since which the longest-waiting client has been without a response.
  [[nodiscard]] Duration oldest_arrival() const;
  [[nodiscard]] bool has_several_requests() const { return entries_.size() > 1; }
  // It grows with every request.
  [[nodiscard]] Ticket arrivals() const { return last_ticket_; }
  [[nodiscard]] bool is_ordering() const { return is_ordering_; }
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] bool has_delays() const { return count(State::delayed) > 0; }
  // The only thing to do is to let time pass for requests that wait for a client's transaction.
  [[nodiscard]] bool is_paced() const;
  // The request is a driver's check that the node is alive, prompted by a new socket or by a
  // request that has waited long. Neither repeats with the seed, so it must not take part in the
  // order.
  [[nodiscard]] bool is_liveness_check(const api::Request& request, Duration real_now) const;
  // It grows whenever a reply is called.
  [[nodiscard]] std::uint64_t replies() const { return replies_; }
  // Call this when the run has ended.
  [[nodiscard]] ScheduleSummary summary() const;

 private:
  // `held` is a request that waits for its turn, and `withheld` is a response that does.
  enum class State : std::uint8_t { arrived, held, open, finished, withheld, delayed };
  struct Entry {
    State state = State::arrived;
    RequestRecord record;  // From the session once it is finished.
    std::uint64_t connection = 0;
    api::Request request;
    Reply reply;
    Duration since{};  // The real time of its arrival, or of the start of its delay.
    std::optional<api::Response> response = {};
    bool must_hold = false;  // The order to follow holds its response.
  };
  using Entries = std::map<Ticket, Entry>;
  // The part of a pause_client fault that is still to pass in real time.
  struct Pause {
    ClientId client = 0;
    Duration length{};
  };

  [[nodiscard]] std::size_t count(State state) const;
  // The client's entry in that state, or the end.
  Entries::iterator entry_of(ClientId client, State state);
  // The number of requests and responses that wait for their turns.
  [[nodiscard]] std::size_t waiting() const { return count(State::held) + count(State::withheld); }
  [[nodiscard]] bool lets_newest_run() const;
  [[nodiscard]] std::optional<Ticket> overdue(Duration real_now) const;
  [[nodiscard]] bool is_unordered_lookup(const Entry& entry) const;
  Entries::iterator next_lookup();
  void serve_lookup(Entries::iterator entry);
  Entries::iterator next_claim();
  Wait wait_for_sleepers();
  void begin_pause(const RequestRecord& record);
  void identify();
  Entries::iterator follow_order();
  Entries::iterator choose(Duration real_now);
  void diverge(const std::string& how);
  void note_turn(Turn turn);
  void take_turn(Entries::iterator entry);
  void submit(Entries::iterator entry);
  [[nodiscard]] bool has_writer(const std::string& baton) const;
  bool withholds(const Entry& entry);
  bool release_one(Duration real_now);
  void reply_and_erase(Entries::iterator entry);

  Session& session_;
  ScheduleOptions options_;
  bool is_ordering_;
  ClientNames names_;
  Strategy strategy_;
  Entries entries_;  // One for each connection at most.
  Ticket last_ticket_ = 0;
  Ticket newest_ = 0;     // The last one that was submitted.
  Duration last_work_{};  // The real time at which a request that is not delayed was last handled.
  TimePoint newest_sent_{};
  Duration hold_limit_;
  Duration sleep_limit_;
  bool has_awaited_sleepers_ = false;  // Since the last turn.
  bool awaits_replayed_ = false;       // The next turn's client is expected, by the order.
  bool has_timed_out_ = false;         // A client has given up on a request that was held.
  // Whether each client's last write changed rows. If it did, the client may hold a lease.
  std::map<ClientId, bool> has_changed_rows_;
  std::optional<Pause> pause_;
  std::vector<Duration> real_pauses_;
  std::size_t position_ = 0;  // In the order to follow.
  std::uint64_t turns_ = 0;
  Order order_;
  std::string divergence_;
  std::uint64_t replies_ = 0;
  bool wants_kill_ = false;
};

}  // namespace lockstep::sim
