// Client: one simulated user. It thinks, asks any node for something at some level, waits for the
// answer or gives up, writes down what happened, and goes on. After an unknown outcome it goes on
// under a new process number, as histories demand; or, if the request has a key, it sends it again,
// to any node, until it is answered.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/rng.h"
#include "sim/clients/workload.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// Adds a write or transaction whose response never came, as indeterminate. Ignores other requests.
void add_unanswered(const Task& task, std::uint64_t client, std::int64_t called, Record& record);

class Client {
 public:
  // `world` and `record` outlive it.
  Client(World& world, Record& record, std::uint64_t number);

  // Asks until `until`; then becomes idle.
  void start(TimePoint until);
  [[nodiscard]] bool is_idle() const { return idle_; }
  // Adds the request that has no recorded outcome yet, if there is one, as indeterminate.
  void add_request_in_flight(Record& record) const;

 private:
  void think();
  // A request, and what has become of it so far.
  struct Call {
    Task task;
    api::Request request;
    std::int64_t called = 0;
    bool may_have_happened = false;
    StandingOracle::Asked asked{};
    ReadOracle::Began began = {};
    LogIndex applied = {};     // by all nodes, when it was sent
    std::uint64_t starts = 0;  // of all machines, until then
  };
  void act();
  void cancel_a_write_soon();
  void send(Call call);
  Task draw_task();
  std::size_t draw_machine();
  void answered(Call call, const Exchange& exchange);
  void take_down(const Call& call, const Exchange& exchange, const Answer& answer);
  void judge_commit(const Call& call, const Answer& answer);
  void judge_round(const Call& call, const Exchange& exchange, const Answer& answer);
  void judge_standing(const Call& call, const Exchange& exchange, const Answer& answer);
  void keep_read(const Call& call, const Exchange& exchange, const Answer& answer);
  void abuse_key(const Task& task);

  World& world_;
  Record& record_;
  const std::uint64_t number_;
  Rng rng_;
  std::uint64_t process_;
  TimePoint until_{};
  bool idle_ = true;
  struct InFlight {
    Task task;
    std::int64_t called = 0;
  };
  std::optional<InFlight> in_flight_;
  const bool in_step_;              // with all other clients
  std::size_t home_;                // a node it likes, so that sessions meet one node often
  std::uint64_t newest_index_ = 0;  // of its writes that were answered
  std::uint64_t last_order_ = 0;    // its seed
  std::map<std::int64_t, std::int64_t> last_seen_;  // per key: what to expect in a cas
};

// Trace events for an operation; call these only while Trace::enabled(). A retry with an
// idempotency key is invoked again with the same `op` number. The type of a completion is its
// outcome as in Jepsen: ok, fail (certainly not executed) or info (unknown).
void trace_invoke(Trace& trace, std::uint64_t client, const Task& task);
void trace_completion(Trace& trace, const Observed& seen);

}  // namespace lockstep::sim
