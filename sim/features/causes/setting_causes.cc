#include "sim/features/causes/setting_causes.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// A request or an election needs about this many messages and syncs in a row.
constexpr int kDelaysInRow = 4;

struct TunableCause {
  std::string_view phrase;
  std::string_view tunable;
};

constexpr auto kShortTimeouts = std::to_array<TunableCause>({
    {"timed out waiting for the leader's response", "step_timeout"},
    {"does not respond", "hrana_owner_timeout"},
    {"has not applied its log in time", "stream_read_apply_timeout"},
    {"was not applied before the timeout", "read_apply_timeout"},
    {"was not applied before the timeout", "request_read_timeout"},
});

std::optional<std::int64_t> varied_value(const Swarm& swarm, std::string_view tunable) {
  const auto found = swarm.tunables.find(tunable);
  return found == swarm.tunables.end() ? std::nullopt : std::optional(found->second);
}

// A node's clock may run fast by Swarm::drift_ppm_max, which is at most 5 %.
bool may_reach(Duration length, Duration timeout) {
  return length + length / 16 >= timeout;
}

bool has_short_timeout(World& world, std::string_view message, Duration waited) {
  return std::ranges::any_of(kShortTimeouts, [&](const TunableCause& row) {
    const auto timeout = varied_value(world.swarm(), row.tunable);
    return timeout && message.contains(row.phrase) && may_reach(waited, Duration(*timeout));
  });
}

// The simulator cannot tell how much of a limit is in use. Even the number of requests in progress
// is no bound, because a node's queues also hold its own requests and those that have timed out.
bool has_small_limit(World& world, std::string_view message) {
  static const node::NodeOptions kProduction;
  const node::NodeOptions& own = world.node_limits();
  const node::StreamOptions& streams = own.streams;
  const api::WriteQueue::Options& queue = world.swarm().write_queue;
  const auto varies = [&world](std::string_view tunable) {
    return world.swarm().tunables.contains(tunable);
  };
  const auto is_small = std::to_array<std::pair<std::string_view, bool>>({
      {"too many reads are waiting", own.pending_reads_max < kProduction.pending_reads_max ||
                                         varies("read_index_queue") ||
                                         varies("read_index_remote_queue")},
      {"too many writes are waiting", own.pending_bytes_max < kProduction.pending_bytes_max},
      {"too many forwarded requests", varies("forwarded_requests_max")},
      {"requests are queued", queue.capacity < api::WriteQueue::Options().capacity},
      {"bytes are queued", queue.bytes_max < api::WriteQueue::Options().bytes_max},
      {"-db-wal-max-size", own.wal_bytes_max < kProduction.wal_bytes_max},
      {"streams are in use", streams.streams_max < kProduction.streams.streams_max},
      {"streams was reached", streams.streams_max < kProduction.streams.streams_max},
      {"streams had TEMP objects", streams.connections_max < kProduction.streams.connections_max},
      {"open read transactions", streams.snapshots_max < kProduction.streams.snapshots_max},
      {"the Idempotency-Key may have expired", world.swarm().expires_keys},
      {"stored by all streams", varies("hrana_all_stored_bytes_max")},
  });
  return std::ranges::any_of(
      is_small, [message](const auto& row) { return row.second && message.contains(row.first); });
}

}  // namespace

std::vector<CauseKind> causes_in_settings(World& world, std::string_view message, Duration waited) {
  std::vector<CauseKind> causes;
  if (has_short_timeout(world, message, waited)) causes.push_back(CauseKind::short_timeout);
  if (has_small_limit(world, message)) causes.push_back(CauseKind::small_limit);
  return causes;
}

bool is_idle_for_long(const Swarm& swarm, Duration pause) {
  const node::StreamOptions& limits = swarm.node.streams;
  return may_reach(
      pause, std::min({limits.idle_timeout, limits.read_idle_timeout, limits.stream_idle_timeout}));
}

void set_delay_thresholds(const Swarm& swarm, CauseLedger& ledger) {
  for (const CauseKind cause :
       {CauseKind::late_message, CauseKind::slow_job, CauseKind::slow_statement})
    ledger.set_threshold(cause, swarm.node.raft.election_timeout / kDelaysInRow);
  // If a round trip outlasts the timeout, one of its two messages takes at least half of it.
  if (const auto timeout = varied_value(swarm, "step_timeout"))
    ledger.set_threshold(CauseKind::slow_round_trip, Duration(*timeout) / 2);
}

}  // namespace lockstep::sim
