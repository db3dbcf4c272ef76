#include "sim/features/storage/log_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Rule kLogTooLong{"Raft log not compacted"};
// Time is counted in samples, which a paused process does not give.
constexpr Duration kLogSampleInterval = milliseconds(250);
// A sender releases its snapshot after 5 s without a request, and checks once a second. The
// simulator runs a clock at half speed at worst.
constexpr auto kSamplesUntilRelease = 2 * seconds(7) / kLogSampleInterval;
// A sender retains the log until the receiver has been silent for five minutes.
constexpr auto kSamplesAfterSilence = 2 * seconds(302) / kLogSampleInterval;

}  // namespace

void LogOracle::opened(std::size_t machine) {
  seen_[machine].retained.reset();
  seen_[machine].has_offered = false;
}

// A node prepares a snapshot before it knows whether that is new enough, so it keeps its log also
// if it then refuses the request.
void LogOracle::is_asked_for_snapshot(std::size_t machine) {
  Seen& seen = seen_[machine];
  if (!seen.retained) seen.retained = seen.durable;
  seen.silent_samples = seen.caught_up_samples = 0;
}

void LogOracle::sent(std::size_t machine, const wire::Frame& frame) {
  const auto* const reply = std::get_if<wire::ImageReply>(&frame.body);
  if (reply == nullptr) return;
  is_asked_for_snapshot(machine);
  if (reply->kind == wire::ImageReply::Kind::none) return;
  Seen& seen = seen_[machine];
  seen.has_offered = true;
  if (reply->kind == wire::ImageReply::Kind::head)
    seen.retained = std::min(seen.retained, std::optional(reply->head.at.index));
}

// After an offer, a node may keep its log until every member has caught up, or for five minutes
// after the last request. Without one, it may do so only until it releases the snapshot.
void LogOracle::age_retention(Seen& seen, const raft::Core& core) {
  const auto has_caught_up = [&](const raft::Member& member) {
    return member.id == core.leader() || core.match_index(member.id) >= seen.commit;
  };
  const bool none_lags = core.role() == raft::Role::leader &&
                         std::ranges::all_of(core.membership().members, has_caught_up);
  seen.caught_up_samples = none_lags ? seen.caught_up_samples + 1 : 0;
  if (++seen.silent_samples <= (seen.has_offered ? kSamplesAfterSilence : kSamplesUntilRelease) &&
      seen.caught_up_samples <= kSamplesUntilRelease)
    return;
  seen.retained.reset();
  seen.has_offered = false;
}

std::string LogOracle::excess(std::size_t machine, const node::NodeStatus& status) const {
  const std::uint64_t kept_through = status.first_index.value + trailing_entries_;
  if (kept_through > status.durable.value) return "";
  const LogIndex needed = std::min(status.durable, retained(machine).value_or(status.durable));
  if (kept_through > needed.value && excluded("logs retained for a snapshot transfer")) return "";
  return fmt::format(
      "the log starts at index {} after the snapshot at index {}; expected at most {} entries up "
      "to "
      "index {}",
      status.first_index.value, status.durable.value, trailing_entries_, needed.value);
}

void LogOracle::after_step(TimePoint now, const Machine& machine) {
  Seen& seen = seen_[machine.number()];
  const bool is_same_process = std::exchange(seen.start, machine.starts()) == machine.starts();
  if (is_same_process && now < seen.next_sample) return;
  seen.next_sample = now + kLogSampleInterval;
  static_assert(excluded("the state of the Raft core"));
  const node::Node& node = machine.node();
  if (seen.retained) seen.retained = std::min(*seen.retained, node.durable());
  if (is_same_process && node.durable() > seen.durable &&
      node.snapshots() == seen.requested_snapshots) {
    violations_.judged(kLogTooLong);
    const std::string text = excess(machine.number(), node.status());
    const bool was_too_long = std::exchange(seen.was_too_long, !text.empty());
    // An operator's snapshot may ask for more trailing entries. So may the automatic one that is
    // under way at that moment, so one long log is no violation.
    if (!text.empty() && (was_too_long || !excluded("one long Raft log")))
      violations_.report(now, kLogTooLong, machine.name() + ": " + text);
  } else if (!is_same_process || node.snapshots() != seen.requested_snapshots) {
    seen.was_too_long = false;
  }
  if (seen.retained) age_retention(seen, node.core());
  seen.durable = node.durable();
  seen.commit = node.core().commit();
  seen.requested_snapshots = node.snapshots();
}

}  // namespace lockstep::sim
