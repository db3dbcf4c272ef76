// The faults that an application meets. A fault is tied to a request, not to a time, so that it
// keeps its place when other faults are removed from a run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "sim/apptest/app/clients/order.h"

namespace lockstep::sim {

enum class AppFaultKind : std::uint8_t {
  lose_response,    // The request is executed, and its connection is reset.
  lose_request,     // The connection is reset before the node sees the request.
  stall_retry,      // The request is executed, and its connection is reset after --retry-limit.
  kill_in_request,  // The leader is killed while it handles the request.
  kill_leader,
  kill_follower,
  partition,   // The leader is cut off from the other nodes.
  stale_read,  // A follower stops applying entries, and serves all reads at level `none`.
  // The rest are not part of "all".
  delay_request,      // The client times out, and the request arrives after its next ones.
  delay_response,     // The request is executed, and the client times out.
  pause_client,       // Time passes and other clients run before the client gets its response.
  kill_app_before,    // The application is killed and restarted, and the request is lost.
  kill_app_after,     // Likewise, but the request is executed.
  abort_transaction,  // Its transaction fails with a retryable error. See --test-retries.
};
inline constexpr Duration kAppFaultLengthMax = std::chrono::hours(24);

std::string_view name_of(AppFaultKind kind);
std::optional<AppFaultKind> app_fault_kind(std::string_view name);
// Whether such a fault lasts for a time. The others affect one request.
bool has_length(AppFaultKind kind);
// Whether it takes a node out of service.
bool is_node_fault(AppFaultKind kind);
bool is_opt_in(AppFaultKind kind);
// The node does not see the request, at least not now.
bool drops_request(AppFaultKind kind);
// The request is executed, and its client does not get the response.
bool drops_response(AppFaultKind kind);
bool is_delay(AppFaultKind kind);
bool kills_application(AppFaultKind kind);

// Names an SQL request by its place in the run.
struct RequestPlace {
  std::uint64_t step = 1;     // 1 plus the number of earlier requests that succeeded.
  std::uint64_t attempt = 1;  // 1 plus the number that failed since the last of those.
  friend auto operator<=>(const RequestPlace&, const RequestPlace&) = default;
};
// "7", or "7.2" for the second attempt.
std::string place_text(RequestPlace place);

struct AppFault {
  AppFaultKind kind = AppFaultKind::lose_response;
  RequestPlace place = {};
  Duration length = {};
  friend bool operator==(const AppFault&, const AppFault&) = default;
};
// "lose_response@7,kill_leader@9.2:800ms", or "none".
std::string faults_text(const std::vector<AppFault>& faults);

// Names a request of a client's write transaction, however many attempts have failed before it.
struct StatementPlace {
  std::uint64_t transaction = 0;  // The number of write transactions that the client has finished.
  std::uint64_t request = 0;      // The number of earlier requests in this one.
  friend bool operator==(const StatementPlace&, const StatementPlace&) = default;
};

// A fault whose place counts only one client's requests, so that it survives a change of the order.
struct ClientFault {
  ClientId client = 0;  // 0: the requests were not ordered, and the place counts all of them.
  AppFault fault = {};
  std::vector<std::uint64_t> failed_turns = {};  // RequestRecord::turn of what it made fail.
  StatementPlace statement = {};                 // Only of abort_transaction.
  bool is_at_statement = false;  // It is the run's only fault, and `statement` replaces its place.
};

// Which faults a run has. Without any member it has none.
struct FaultChoice {
  std::vector<AppFaultKind> kinds = {};  // The seed draws among these.
  std::vector<AppFault> listed = {};
  std::vector<ClientFault> of_clients = {};
  bool tests_retries = false;  // The seed also draws abort_transaction.

  [[nodiscard]] bool may_kill_application() const;
  // The same seed and place always give the same fault.
  [[nodiscard]] std::optional<AppFault> at(std::uint64_t seed, RequestPlace place) const;
  // A further draw, of pause_client only, for a request after which a pause could matter.
  [[nodiscard]] std::optional<AppFault> aimed_pause(std::uint64_t seed, RequestPlace place) const;
  // Whether this seed gives stall_retry to the retry of a commit. at() never draws that fault.
  [[nodiscard]] bool stalls_retry(std::uint64_t seed) const;
  // A further draw, of lose_response only, for a commit whose retry is to be stalled.
  [[nodiscard]] static std::optional<AppFault> aimed_loss(std::uint64_t seed, RequestPlace place);
  // A further draw, of abort_transaction only, for a request of a write transaction.
  [[nodiscard]] bool aborts(std::uint64_t seed, RequestPlace place, bool is_commit) const;
};
// Reads the value of --faults: "none", or a list of "all", kinds, and faults with their places.
Result<FaultChoice> parse_faults(std::string_view text);

}  // namespace lockstep::sim
