#include "sim/features/causes/setting_causes.h"

#include <algorithm>
#include <array>

#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace {

// A request or an election needs about this many messages and syncs in a row.
constexpr int kDelaysInRow = 4;

struct TunableCause {
  std::string_view phrase;
  std::string_view tunable;
  Duration Wait::* measure = &Wait::of_request;
};

constexpr auto kShortTimeouts = std::to_array<TunableCause>({
    {"timed out waiting for the leader's response", "step_timeout"},
    {"timed out waiting for the leader's response", "stream_read_index_timeout"},
    {"lost contact with the leader", "step_timeout"},
    {"previous statement is still running", "step_timeout"},
    {"a later step has overtaken it", "step_timeout"},
    {"a stored response has no baton", "step_timeout"},
    {"a stored response has no baton", "hrana_owner_timeout"},
    {"could not look up the Idempotency-Key", "step_timeout"},
    {"does not respond", "hrana_owner_timeout"},
    {"has not applied its log in time", "stream_read_apply_timeout"},
    {"was not applied before the timeout", "read_apply_timeout"},
    {"was not applied before the timeout", "request_read_timeout"},
    {"out of contact with the leader", "stream_owner_silence_max", &Wait::of_transaction},
    {"lost contact with the leader", "stream_owner_silence_max", &Wait::of_transaction},
    // A node cancels an attempt that it has given up, and the leader then aborts its transaction.
    {"client has disconnected", "step_timeout"},
    {"client has disconnected", "forward_sender_timeout"},
    {"client disconnected", "forward_sender_timeout"},
    // A step that is sent again stops the hold of its earlier attempt, which drops the connection.
    {"the TEMP objects of the stream were lost", "step_timeout"},
});

// A node's clock may run fast by Swarm::drift_ppm_max, which is at most 5 %.
bool may_reach(Duration length, Duration timeout) {
  return timeout > Duration::zero() && length + length / 16 >= timeout;
}

bool has_short_tunable(const Swarm& swarm, std::string_view message, const Wait& wait) {
  return std::ranges::any_of(kShortTimeouts, [&](const TunableCause& row) {
    const auto timeout = varied_value(swarm, row.tunable);
    return timeout && (message.contains(row.phrase) || may_hide_reason(swarm, message)) &&
           may_reach(wait.*row.measure, Duration(*timeout));
  });
}

// These limits roll a transaction back. That closes its stream too, if the stream has TEMP objects.
bool has_reached_time_limit(const Swarm& swarm, std::string_view message, Duration age) {
  const auto explains = [&](std::string_view flag, Duration limit) {
    return (message.contains(flag) || may_hide_reason(swarm, message)) && may_reach(age, limit);
  };
  const node::NodeOptions& node = swarm.node;
  return explains("-write-timeout", node.write_timeout) ||
         explains("-transaction-timeout", node.streams.total_timeout) ||
         explains("-transaction-idle-timeout", node.streams.idle_timeout);
}

// Returns the timeout that a client or an operator has set, and that has ended the wait.
std::optional<Duration> passed_timeout(const Swarm& swarm, std::string_view message,
                                       const Wait& wait) {
  std::optional<Duration> timeout;
  if (message.contains("timed out waiting for the write to be committed"))
    timeout = swarm.node.apply_timeout;
  else if (message.contains("timed out waiting") || message.contains("timeout"))
    timeout = wait.timeout;
  return timeout && may_reach(wait.of_request, *timeout) ? timeout : std::nullopt;
}

}  // namespace

std::optional<CauseKind> cause_in_timeouts(const Swarm& swarm, std::string_view message,
                                           const Wait& wait) {
  if (has_short_tunable(swarm, message, wait) ||
      has_reached_time_limit(swarm, message, wait.of_transaction))
    return CauseKind::short_timeout;
  const std::optional<Duration> timeout = passed_timeout(swarm, message, wait);
  if (!timeout) return std::nullopt;
  // A write that is alone can take this long without any delay that the ledger records.
  const Duration usual = kDelaysInRow * delay_threshold(swarm) +
                         (wait.is_queued ? swarm.write_queue.timeout : Duration());
  if (may_reach(usual, *timeout)) return CauseKind::short_timeout;
  return wait.had_rivals ? std::optional(CauseKind::busy_writer) : std::nullopt;
}

bool is_idle_for_long(const Swarm& swarm, Duration pause) {
  const node::StreamOptions& limits = swarm.node.streams;
  return may_reach(pause, limits.idle_timeout) || may_reach(pause, limits.read_idle_timeout) ||
         may_reach(pause, limits.stream_idle_timeout);
}

bool may_hide_reason(const Swarm& swarm, std::string_view message) {
  return (message.contains("no longer has it") &&
          swarm.tunables.contains("hrana_spent_batons_max")) ||
         message.contains("the server is closing it") ||
         message.contains("the stream has expired, and nothing was committed");
}

Duration delay_threshold(const Swarm& swarm) {
  return swarm.node.raft.election_timeout / kDelaysInRow;
}

void set_delay_thresholds(const Swarm& swarm, CauseLedger& ledger) {
  for (const CauseKind cause :
       {CauseKind::late_message, CauseKind::slow_job, CauseKind::slow_statement})
    ledger.set_threshold(cause, delay_threshold(swarm));
  // If a round trip outlasts the timeout, one of its two messages takes at least half of it.
  if (const auto timeout = varied_value(swarm, "step_timeout"))
    ledger.set_threshold(CauseKind::slow_step, Duration(*timeout) / 2);
}

std::optional<std::int64_t> varied_value(const Swarm& swarm, std::string_view tunable) {
  const auto found = swarm.tunables.find(tunable);
  return found == swarm.tunables.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace lockstep::sim
