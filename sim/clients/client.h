// Client: one simulated user. It thinks, asks any node for something at some level, waits for the
// answer or gives up, writes down what happened, and goes on. After an unknown outcome it goes on
// under a new process number, as histories demand; or, if the request has a key, it sends it again,
// to any node, until it is answered.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/rng.h"
#include "sim/clients/workload.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class InteractiveTransaction;

// No interactive transaction takes longer, with all its requests and retries.
inline Duration interactive_bound(const Swarm& swarm) {
  if (!swarm.draws(Act::interactive_lists) && !swarm.draws(Act::interactive_bank)) return {};
  return 25 * swarm.client_timeout + 2 * swarm.node.streams.idle_timeout + seconds(3);
}

// Adds a write or transaction whose response never came, as indeterminate. Ignores other requests.
void add_unanswered(const Task& task, std::uint64_t client, std::int64_t called, Record& record);

// Whether a client may send this kind of request with an idempotency key.
bool can_have_key(Act act);
// As an operator would, cancels one of the writes that the leader lists, of any client.
void cancel_a_write(World& world, std::uint64_t choice);

// A task with all the decisions that a client would otherwise draw for it.
struct Operation {
  struct Retry {
    std::size_t machine = 0;
    Duration pause{};
  };
  Task task;
  bool unified = false;        // It is sent to /db/request.
  std::vector<Retry> retries;  // Used up while the outcome of a request with a key is unknown.
  // After a success, another request with the same key is sent to this machine.
  std::optional<std::size_t> reuse_key_on;
};

// Learns each decision of a client. Task::value identifies the operation.
class ClientObserver {
 public:
  virtual ~ClientObserver() = default;
  virtual void invoked(const Task& task, bool unified) = 0;
  // `task` has the machine that gets the retry.
  virtual void retries(const Task& task, Duration pause) = 0;
  virtual void reuses_key(const Task& task, std::size_t machine) = 0;
  virtual void cancels(std::uint64_t choice) = 0;
  virtual void sent_request() = 0;
};

class Client {
 public:
  // `world`, `record` and `observer`, which may be null, outlive it.
  Client(World& world, Record& record, std::uint64_t number, ClientObserver* observer = nullptr);

  // Asks until `until`; then becomes idle.
  void start(TimePoint until);
  // Replaces the time that start() was given.
  void stop_at(TimePoint until) { until_ = until; }
  // In place of start(): carries out one operation, and becomes idle. Precondition: is_idle().
  void perform(Operation operation);
  [[nodiscard]] bool is_idle() const { return idle_; }
  // Adds the request that has no recorded outcome yet, if there is one, as indeterminate.
  void add_request_in_flight(Record& record) const;

 private:
  // The process numbers of one client lie this far apart.
  static constexpr std::uint64_t kProcessStride = 1'000;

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
  void invoke(const Task& task, bool unified);
  void cancel_a_write_soon();
  std::optional<Operation::Retry> next_retry(const Call& call);
  void send(Call call);
  Task draw_task();
  std::size_t draw_machine();
  void answered(Call call, const Exchange& exchange);
  void take_down(const Call& call, const Exchange& exchange, const Answer& answer);
  void judge_commit(const Call& call, const Answer& answer);
  void judge_round(const Call& call, const Exchange& exchange, const Answer& answer);
  void judge_standing(const Call& call, const Exchange& exchange, const Answer& answer);
  void keep_read(const Call& call, const Exchange& exchange, const Answer& answer);
  void abuse_key(const Task& task, std::size_t machine);
  // interactive/client_interactive.cc
  void begin_interactive(const Task& task);
  void continue_interactive();
  void add_interactive(Record& record) const;
  void end_interactive();

  World& world_;
  Record& record_;
  const std::uint64_t number_;
  ClientObserver* observer_;
  std::optional<Operation> given_;  // By perform().
  Rng rng_;
  std::uint64_t process_;
  TimePoint until_{};
  bool idle_ = true;
  struct InFlight {
    Task task;
    std::int64_t called = 0;
  };
  std::optional<InFlight> in_flight_;
  std::shared_ptr<InteractiveTransaction> interactive_;  // While one is in progress.
  std::int64_t interactive_called_ = 0;
  std::optional<LogIndex> setup_by_;  // The commit index at its first request, after the set-up.
  const bool in_step_;                // with all other clients
  std::size_t home_;                  // a node it likes, so that sessions meet one node often
  std::uint64_t newest_index_ = 0;    // of its writes that were answered
  std::map<std::int64_t, std::int64_t> last_seen_;  // per key: what to expect in a cas
};

// Trace events for an operation; call these only while Trace::enabled(). A retry with an
// idempotency key is invoked again with the same `op` number. The type of a completion is its
// outcome as in Jepsen: ok, fail (certainly not executed) or info (unknown).
void trace_invoke(Trace& trace, std::uint64_t client, const Task& task);
void trace_completion(Trace& trace, const Observed& seen);

}  // namespace lockstep::sim
