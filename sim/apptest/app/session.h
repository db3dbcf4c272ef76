// Session: a simulated cluster that serves the requests of a real application. It has no sockets
// and reads no clock, so the same seed and the same sequence of calls give the same responses. Its
// memory does not grow with the number of requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/http/message.h"
#include "sim/apptest/app/clients/attempts.h"
#include "sim/apptest/app/clients/faults.h"
#include "sim/apptest/app/clients/journal.h"
#include "sim/apptest/app/clients/retry_budget.h"
#include "sim/apptest/app/clients/streams.h"
#include "sim/apptest/app/commit_watch.h"
#include "sim/apptest/app/features.h"
#include "sim/apptest/app/node_faults.h"
#include "sim/apptest/app/test_progress.h"
#include "sim/apptest/app/transaction_abort.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// A session remembers its first so many faults.
inline constexpr std::size_t kSessionFaultsMax = 10'000;
// Longer than a request takes on a healthy cluster.
inline constexpr Duration kBlockedAfter = milliseconds(50);

// A fault of a node that the control endpoint injected.
struct DemandedFault {
  std::string name;  // Of the route.
  std::string effect;
  TimePoint when{};
  std::uint64_t after_request = 0;  // The ID of the newest request at that time.
};

struct SessionOptions {
  std::uint64_t seed = 1;
  std::vector<std::string> addresses = {};  // The "host:port" of each node.
  FaultChoice faults = {};
  // The real time for which stall_retry holds a response. With zero, no seed draws that fault.
  Duration retry_limit = seconds(3);
  std::vector<SqlInvariant> invariants = {};
  bool foreign_keys = false;
  FeatureOptions features = {};
  std::optional<WallTime> start_time = {};
  // The caller moves virtual time, so the session adds no pauses between requests.
  bool follows_real_time = false;
  // It keeps up to 64 MiB of commits, so that advice can compare rows.
  bool keeps_commits = false;
  Trace::Sink events = {};
  std::function<void(const RequestRecord&)> on_finished = {};
  std::function<void(const RequestRecord&)> on_late_response = {};
  std::function<void(const DemandedFault&)> on_demanded = {};
};

class Session {
 public:
  // Gets the response, or nothing if the connection is to be reset.
  using Reply = std::move_only_function<void(const RequestRecord&, std::optional<api::Response>)>;

  // Forms the cluster.
  explicit Session(SessionOptions options);

  // What submit() needs to know of a request. The caller adds `client`, `turn` and `invites_pause`.
  [[nodiscard]] RequestRecord describe(std::size_t node, const api::Request& request) const;
  // Returns the request's ID. `reply` is called once, in this call or in a later one that lets time
  // pass. If no other request is open, a pause in virtual time comes first. If the response begins
  // a change feed, the rest of its body comes from features().feeds(), under this ID.
  std::uint64_t submit(RequestRecord described, api::Request request, Reply reply);
  // The client has closed the connection. Does nothing if the request and its feed are finished.
  void disconnect(std::uint64_t id);
  // Lets time pass until a request finishes or Features::outputs() grows, but for at most `span`.
  void step(Duration span);
  // Lets all of `span` pass.
  void advance(Duration span);
  void set_wall_clock(WallTime now);
  // Ends all faults, and lets time pass until every node has caught up.
  void heal();
  // Call this before a client gets its response. If the request has the fault pause_client, lets
  // that time pass and returns true.
  bool pause_client(const RequestRecord& finished);
  // The client of this finished request gets its response only now, at this position of the order.
  void note_late_response(std::uint64_t id, std::uint64_t turn);
  // The delayed requests that are still on their way arrive now.
  void deliver_late_requests();
  // The application's processes have ended, with their transactions and their retries.
  void forget_clients();
  // The application has replied to the batch from WebhookQueue::begin().
  void finish_webhook(api::WebhookReply reply);

  [[nodiscard]] bool has_open_requests() const { return !calls_.empty(); }
  // An open request is waiting behind another client's transaction. Virtual time should then pass
  // no faster than real time, or that transaction would time out at once.
  [[nodiscard]] bool waits_for_client() const;
  // Likewise, the time that passes for Features::has_backlog() must not outrun the application.
  [[nodiscard]] bool paces_background() const;

  // Injects a fault that involves no request. Errc::refused: there is no such node at present.
  Result<std::string> inject(AppFaultKind kind, Duration length);
  // NodeFaults::delay(), once the node has applied what is committed now.
  std::string make_stale(std::size_t node, Duration length);
  // The next write gets this fault; for `lose_request`, the next request with SQL does.
  void arm(std::optional<AppFault> fault) { armed_ = fault; }
  [[nodiscard]] const std::optional<AppFault>& armed() const { return armed_; }
  // Records a node's fault on demand. It lasts its full length, however often the client fails.
  void keep_fault(std::string_view name, std::string effect);
  // Whether the faults of SessionOptions are injected.
  void allow_faults(bool allowed) { allows_faults_ = allowed; }

  // The first violation of an invariant of the user's, or of Lockstep's own.
  [[nodiscard]] std::optional<Violation> violation();
  // One of Lockstep's own invariants is violated, and no more time can pass.
  [[nodiscard]] bool is_broken() { return world_.violations().any(); }
  [[nodiscard]] const Journal& journal() const { return journal_; }
  [[nodiscard]] std::uint64_t requests() const { return last_id_; }
  // The faults of SessionOptions that took effect.
  [[nodiscard]] const std::vector<AppFault>& injected() const { return injected_; }
  // The same faults, by their places among the requests of one client.
  [[nodiscard]] const std::vector<ClientFault>& client_faults() const { return client_faults_; }
  // The newest kSessionFaultsMax calls of keep_fault().
  [[nodiscard]] const std::deque<DemandedFault>& demanded() const { return demanded_; }
  // The place of the next request with SQL.
  [[nodiscard]] RequestPlace next_place() const { return place_; }
  [[nodiscard]] std::uint64_t fault_count() const { return fault_count_; }
  [[nodiscard]] const SessionOptions& options() const { return options_; }
  [[nodiscard]] const CommitWatch& commits() const { return commits_; }
  [[nodiscard]] const Streams& streams() const { return streams_; }
  [[nodiscard]] const TransactionAttempts& attempts() const { return attempts_; }
  [[nodiscard]] TimePoint now() const { return world_.now(); }
  [[nodiscard]] NodeFaults& node_faults() { return node_faults_; }
  [[nodiscard]] TestProgress& tests() { return tests_; }
  [[nodiscard]] Features& features() { return features_; }
  [[nodiscard]] World& world() { return world_; }

 private:
  struct Call {
    RequestRecord* record = nullptr;  // The journal keeps it while the call is open.
    std::uint64_t start = 0;          // Of the process that has the request.
    std::shared_ptr<sql::Demand> demand;
    Reply reply;
    std::optional<api::Response> response = {};
  };

  struct LateRequest {
    RequestRecord record;
    api::Request request;
    std::uint64_t successes_before = 0;  // Of its client, which are still to come before it.
  };
  struct Client {
    RequestPlace place;
    bool last_failed = false;
  };

  void run_until(const std::function<bool()>& enough, Duration bound);
  void pause_before_request(const RequestRecord& request);
  RequestRecord& add_record(RequestRecord described);
  void assign_place(RequestRecord& record);
  void send(RequestRecord& record, api::Request request, Reply reply);
  void hold_back(const RequestRecord& record, const api::Request& request);
  void deliver_due_requests();
  void abandon_transaction();
  // The request's own fault, unless the promise of four attempts or a bound forbids it.
  std::optional<AppFault> fault_for(const RequestRecord& record);
  // The two faults that make a driver give up on a commit: a lost response, then stall_retry.
  std::optional<AppFault> fault_for_commit(const RequestRecord& record);
  // The request was given its fault before another client's failure spent the retry budget.
  [[nodiscard]] bool is_fault_outdated(const RequestRecord& record) const;
  // Faults and their retries can hide a narrow race, so some seeds explore only the order.
  [[nodiscard]] bool explores_only_order() const;
  // Whether a request without another fault gets abort_transaction.
  [[nodiscard]] bool wants_abort(const RequestRecord& record) const;
  // Sets `abort_` and returns the effect. Errc::refused: the request has no transaction to abort.
  Result<std::string> begin_abort(const RequestRecord& record, const api::Request& request);
  void begin_fault(RequestRecord& record, const api::Request& request);
  void note_fault(RequestRecord& record, AppFault fault, std::string effect);
  void note_armed_fault(RequestRecord& record, std::string effect);
  void strike_write(RequestRecord& record);
  void finish_calls();
  void finish(std::uint64_t id);
  void count_outcome(const RequestRecord& record);
  void trace_request(const RequestRecord& record, bool is_end);
  // The write that occupies the leader's writer, unless its client has lost track of it.
  [[nodiscard]] std::optional<std::uint64_t> open_transaction() const;

  SessionOptions options_;
  Journal journal_;
  std::map<std::uint64_t, Call> calls_;
  Features features_{options_.features};
  World world_;  // Destroying its nodes can still answer calls.
  CommitWatch commits_;
  NodeFaults node_faults_{world_};
  std::uint64_t last_id_ = 0;
  std::uint64_t finished_ = 0;
  RequestPlace place_;
  std::optional<RequestPlace> last_place_;  // Concurrent requests share a place, but not its fault.
  bool allows_faults_ = true;
  TestProgress tests_;
  bool keeps_faults_ = false;
  std::optional<AppFault> armed_;
  std::vector<AppFault> injected_;
  std::deque<DemandedFault> demanded_;
  std::uint64_t fault_count_ = 0;
  std::vector<ClientFault> client_faults_;
  unsigned drawn_kills_ = 0;
  bool has_several_clients_ = false;
  unsigned drawn_delays_ = 0;
  unsigned aimed_pauses_ = 0;
  unsigned aimed_losses_ = 0;
  bool has_stalled_retry_ = false;
  std::deque<LateRequest> late_;
  RetryBudget budget_;
  Streams streams_;
  TransactionAttempts attempts_;
  std::optional<TransactionAbort> abort_;  // From begin_fault() until send().
  std::map<ClientId, Client> clients_;
  ClientId last_client_ = 0;  // Of the newest request with a place.
  bool has_new_failure_ = false;
  std::uint64_t acknowledged_ = 0;  // The index of the newest write that a client saw succeed.
  bool has_streams_ = false;
  bool has_sqlite_library_ = false;
  std::optional<std::uint64_t> abandoned_transaction_;
  bool has_lost_stream_ = false;  // The writer may belong to a stream that no client can continue.
};

}  // namespace lockstep::sim
