#include "sim/features/client/thread_causes.h"

#include <utility>

#include "sim/features/causes/error_judge.h"
#include "sim/features/causes/limit_watch.h"
#include "sim/features/causes/setting_causes.h"

namespace lockstep::sim::real_client {
namespace {

// A request that its client has given up can still arrive this much later, and end the stream. The
// client's proxy holds it for up to 300 ms, and ClientLink for up to 3 s.
constexpr Duration kAbandonedRequestAgeMax = milliseconds(3'300);

}  // namespace

void ThreadCauses::note_request(std::size_t machine) {
  const TimePoint now = machines_[machine] = world_.now();
  if (is_idle_for_long(world_.swarm(), now - std::exchange(last_request_, now)))
    own_[CauseKind::idle_client] = now;
}

void ThreadCauses::note_error(std::string_view message, Duration waited, TimePoint since) {
  const TimePoint now = world_.now();
  const Wait wait{.of_request = waited, .of_transaction = now - since, .had_rivals = true};
  if (const auto cause = cause_in_timeouts(world_.swarm(), message, wait)) own_[*cause] = now;
  if (world_.part<LimitWatch>().explains(message, since)) own_[CauseKind::small_limit] = now;
}

bool ThreadCauses::explains(ErrorKind kind, std::string_view text, TimePoint since) const {
  SeenError error{.kind = kind, .text = text, .since = since};
  for (const auto& [machine, time] : machines_)
    if (time >= since) error.nodes.set(machine);
  for (const auto& [cause, time] : own_)
    if (time + (cause == CauseKind::client_gone ? kAbandonedRequestAgeMax : Duration()) >= since)
      error.own_causes.add(cause);
  return world_.part<ErrorJudge>().judge(error);
}

bool ThreadCauses::has_met_recovery(TimePoint since) const {
  return world_.raft_oracle().allows_recovery() ||
         world_.trace().causes().has_lasted(CauseKind::forced_recovery, {}, since);
}

}  // namespace lockstep::sim::real_client
