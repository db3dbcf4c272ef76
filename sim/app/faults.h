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

namespace lockstep::sim {

enum class AppFaultKind : std::uint8_t {
  lose_response,    // The request is executed, and its connection is reset.
  lose_request,     // The connection is reset before the node sees the request.
  kill_in_request,  // The leader is killed while it handles the request.
  kill_leader,
  kill_follower,
  partition,   // The leader is cut off from the other nodes.
  stale_read,  // A follower stops applying entries, and serves all reads at level `none`.
};
inline constexpr Duration kAppFaultLengthMax = std::chrono::hours(24);

std::string_view name_of(AppFaultKind kind);
std::optional<AppFaultKind> app_fault_kind(std::string_view name);
// Whether such a fault lasts for a time. The others affect one request.
bool has_length(AppFaultKind kind);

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

// Which faults a run has. Without either member it has none.
struct FaultChoice {
  std::vector<AppFaultKind> kinds = {};  // The seed draws among these.
  std::vector<AppFault> listed = {};

  // The same seed and place always give the same fault.
  [[nodiscard]] std::optional<AppFault> at(std::uint64_t seed, RequestPlace place) const;
};
// Reads the value of --faults: "all", "none", or a list of kinds and of faults with their places.
Result<FaultChoice> parse_faults(std::string_view text);

}  // namespace lockstep::sim
