// The result of running an application against a session, and its report of about 40 lines.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/apptest/app/clients/order.h"
#include "sim/apptest/app/session.h"
#include "sim/report/timeline.h"
#include "sim/run/run.h"

namespace lockstep::sim {

// The invariants that a test command can violate, besides those in sim/oracles/violation.h.
inline constexpr std::string_view kCommandFailed = "command failed";
inline constexpr std::string_view kCheckFailed = "check failed";
inline constexpr std::string_view kCommandTimedOut = "command timed out";

struct RaceReport {
  std::string table;
  std::map<std::string, RequestRecord> requests;  // By role.
};

struct AppRun {
  std::uint64_t seed = 0;
  std::optional<Violation> violation = {};
  // Two runs have failed in the same way if this is equal: the rule, the name of the invariant or
  // the exit status, and the test.
  std::string signature = {};
  std::vector<AppFault> faults = {};
  std::vector<ClientFault> client_faults = {};  // The same faults.
  bool has_all_faults = true;                   // False if the session had too many to remember.
  std::uint64_t fault_count = 0;                // Including the faults on demand.
  Warnings unused_faults = {};
  bool has_abandoned_key = false;      // A client gave up on a commit that it had sent with a key.
  bool has_write_transaction = false;  // See TransactionAttempts for both.
  bool has_retry = false;
  std::uint64_t requests = 0;
  Duration virtual_time{};
  std::uint64_t events = 0;
  std::uint64_t hash = 0;   // Of the journal, which holds no port numbers.
  std::string output = {};  // The end of what the command printed.
  ScheduleSummary schedule = {};
  std::shared_ptr<const Timeline> timeline = {};  // Only for --report.

  // These are filled in only for a failure.
  std::optional<NamedTest> test = {};
  std::vector<std::string> advice = {};
  std::vector<std::string> fault_lines = {};
  std::vector<std::string> request_lines = {};
  std::vector<std::string> error_lines = {};
  std::set<std::uint64_t> marked_requests = {};
  std::vector<std::string> race_lines = {};
  std::optional<RaceReport> race = {};           // With the roles "read", "change" and "write".
  std::optional<RaceReport> late_response = {};  // With the roles "late" and "other".
  std::optional<RaceReport> split_read = {};     // With "read", "change" and "second_read".

  // It had several clients, and their order can be replayed.
  [[nodiscard]] bool is_concurrent() const { return schedule.has_order && schedule.clients > 1; }
};

// How far shrinking got. They follow the numbers of faults and of switches, and may be empty.
struct ShrinkNotes {
  std::string faults = {};
  std::string order = {};
  bool has_reached_limit = false;
};

// The session's own violation takes precedence over `of_command`.
AppRun summarize_session(Session& session, const std::optional<Violation>& of_command);

// The listed faults that the session has not injected, and a pending fault on demand.
Warnings unused_faults(const Session& session);
inline constexpr std::string_view kUnusedFaultsHeading = "these faults were never injected";
inline constexpr std::string_view kDivergedHeading = "the replay diverged from --order";

std::string app_headline(const AppRun& run);
// `replay` may be empty.
std::string app_report(const AppRun& run, const ShrinkNotes& notes, std::string_view replay);

}  // namespace lockstep::sim
