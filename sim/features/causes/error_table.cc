#include "sim/features/causes/error_table.h"

#include <algorithm>
#include <array>

#include "sim/world/instruments/error_counts.h"

namespace lockstep::sim {
namespace {

using Role = ErrorRow::Role;
using Reach = ErrorRow::Reach;

// Each of these can make a request wait until a timeout ends it.
constexpr CauseSet kDelays =
    kOutages | CauseSet{CauseKind::slow_statement,      CauseKind::memory_pressure,
                        CauseKind::full_password_queue, CauseKind::client_gone,
                        CauseKind::short_timeout,       CauseKind::busy_writer};
// With these, a client, an operator or a limit ends a statement or a stream in a healthy cluster.
constexpr CauseSet kInterruptions = {CauseKind::cancellation, CauseKind::small_limit};
constexpr CauseSet kStreamEnds =
    kInterruptions | CauseSet{CauseKind::repeated_request, CauseKind::idle_client};
constexpr CauseSet kFullDisks = {CauseKind::full_disk, CauseKind::old_free_space};

// An election takes up to two timeouts of 500 ms, and a split vote repeats it.
constexpr Duration kElections = seconds(3);
// A node looks at its disk every 2 s at most, and a leader believes a silent voter for 3 s more.
constexpr Duration kQuotaAge = seconds(5);
// A refusal is made on a worker, and then travels to the client's node.
constexpr Duration kRefusalAge = milliseconds(100);

// A new kind of error begins with `counts`. Change that to `decides` once the ledger has made no
// false objection to it in 50,000 seeds.
constexpr auto kErrorTable = std::to_array<ErrorRow>({
    {ErrorKind::unavailable, "unavailable", Role::decides, kDelays, Reach::path_or_quorum,
     kElections},
    {ErrorKind::unknown_outcome, "unknown outcome", Role::decides, kDelays | kStreamEnds,
     Reach::path_or_quorum, kElections},
    {ErrorKind::lost_stream, "lost stream", Role::decides, kDelays | kStreamEnds,
     Reach::path_or_quorum, kElections},
    {ErrorKind::aborted, "aborted transaction", Role::decides, kDelays | kStreamEnds,
     Reach::path_or_quorum, kElections},
    {ErrorKind::busy, "busy", Role::decides, kDelays | kStreamEnds, Reach::path_or_quorum,
     kElections},
    {ErrorKind::overload,
     "overload",
     Role::decides,
     {CauseKind::small_limit, CauseKind::full_password_queue},
     Reach::path,
     {}},
    {ErrorKind::interrupted, "interrupted", Role::decides, kDelays | kInterruptions,
     Reach::path_or_quorum, kElections},
    {ErrorKind::no_memory,
     "no memory",
     Role::decides,
     {CauseKind::memory_pressure},
     Reach::path,
     kRefusalAge},
    {ErrorKind::late_memory_refusal,
     "late memory refusal",
     Role::decides,
     {CauseKind::memory_pressure},
     Reach::path,
     kRefusalAge},
    {ErrorKind::disk_full, "disk full", Role::decides, kFullDisks, Reach::anywhere, kQuotaAge},
    {ErrorKind::slow_steps,
     "slow steps time out",
     Role::decides,
     {CauseKind::slow_step},
     Reach::anywhere,
     {}},
    {ErrorKind::small_quota, "small disk quota", Role::decides, kFullDisks, Reach::anywhere,
     kQuotaAge},
    {ErrorKind::archive_rewrite,
     "archive rewritten early",
     Role::decides,
     {CauseKind::damaged_archive},
     Reach::anywhere,
     {}},
});

consteval std::array<std::string_view, kErrorKinds> names_by_kind() {
  std::array<std::string_view, kErrorKinds> names;
  for (const ErrorRow& row : kErrorTable) names.at(static_cast<std::size_t>(row.kind)) = row.name;
  return names;
}

constexpr auto kErrorNames = names_by_kind();
static_assert(std::ranges::equal(kErrorTable, kErrorNames, {}, &ErrorRow::name));

}  // namespace

std::span<const ErrorRow> error_table() {
  return kErrorTable;
}

std::span<const std::string_view> error_names() {
  return kErrorNames;
}

}  // namespace lockstep::sim
