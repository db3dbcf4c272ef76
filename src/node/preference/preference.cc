#include "node/preference/preference.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"

namespace lockstep::node {
namespace {

constexpr Duration kHealthyMin = seconds(10);
// The leader waits for a better node that has been healthy this long, to save a second transfer.
constexpr Duration kNearlyHealthy = seconds(7);
constexpr Duration kPreferenceInterval = milliseconds(100);
// A longer gap between two measurements of its health means that this process was frozen.
constexpr Duration kHealthGapMax = seconds(1);
constexpr Duration kWriterPollInterval = milliseconds(5);
// The target may have begun to stop, so a transfer needs a report that is no older than this.
constexpr Duration kReportAgeMax = milliseconds(300);
// A transaction that the next leader can repeat gets this long to end, which saves the repeat.
constexpr Duration kHolderGrace = seconds(1);

}  // namespace

Preference::Preference(env::Env env, NodeId self, PreferencePause pause, Parts parts)
    : env_(env),
      self_(std::move(self)),
      parts_(std::move(parts)),
      pause_(pause),
      overdue_(env, "raft"),
      ticker_(env, kPreferenceInterval, [this] { tick(); }),
      poller_(env, kWriterPollInterval, [this] { advance(); }) {}

bool Preference::leads() const {
  return parts_.consensus.core().role() == raft::Role::leader;
}

void Preference::status_changed() {
  const raft::Core& core = parts_.consensus.core();
  read_list();
  const auto led_in = std::exchange(led_in_, leads() ? std::optional(core.term()) : std::nullopt);
  // A leader that is replaced sees a higher term. One that resigns or loses its quorum does not.
  if (!leads() && led_in == core.term() && core.membership().is_voter(self_) && !is_transferring_)
    pause("this node stepped down");
  if (!leads()) hold_writes(false);
}

void Preference::read_list() {
  const raft::Membership& membership = parts_.consensus.core().membership();
  preferred_ = settings_of(membership).value_or(ClusterSettings{}).preferred_leaders;
  measure_health();
  if (!preferred_.empty()) return ticker_.start();
  ticker_.stop();
  overdue_.over();
}

void Preference::set_stopping() {
  is_stopping_ = true;
  measure_health();
  if (!preferred_.empty()) parts_.directory.announce();
}

void Preference::transfer_on_request(std::optional<NodeId> target, Done done) {
  // A refusal comes inside the call.
  const auto is_refused = std::make_shared<bool>(false);
  parts_.handover.begin(std::move(target),
                        [is_refused, done = std::move(done)](Status status) mutable {
                          *is_refused = !status;
                          done(std::move(status));
                        });
  if (!*is_refused && !is_stopping_) pause("a transfer of leadership was requested");
}

Preference::Done Preference::resume_after(Done done) {
  return life_.guard([this, done = std::move(done)](Status status) mutable {
    if (status) {
      read_list();
      pause_.clear(env_.clock.now());
      parts_.directory.announce();
    }
    done(std::move(status));
  });
}

void Preference::pause(const std::string& cause) {
  if (preferred_.empty()) return;
  pause_.begin(env_.clock.now());
  parts_.directory.announce();
  env_.log.write(LogLevel::info, "raft",
                 fmt::format("preferred_leaders is paused for {} s, because {}",
                             pause_.left(env_.clock.now()) / seconds(1), cause));
}

Preference::Health Preference::own_health() const {
  return is_stopping_ ? Health::stopping : parts_.health();
}

Duration Preference::healthy_for() const {
  const TimePoint now = env_.clock.now();
  return healthy_since_ && now - measured_at_ <= kHealthGapMax ? now - *healthy_since_
                                                               : Duration::zero();
}

void Preference::measure_health() {
  if (preferred_.empty() || own_health() != Health::healthy) return healthy_since_.reset();
  const TimePoint now = env_.clock.now();
  if (!healthy_since_ || now - measured_at_ > kHealthGapMax) healthy_since_ = now;
  measured_at_ = now;
}

wire::PreferenceReport Preference::report() const {
  const TimePoint now = env_.clock.now();
  wire::PreferenceReport own{.health = own_health(), .healthy_ms = reported_ms(healthy_for())};
  pause_.add_to(own, now);
  return own;
}

void Preference::on_report(const wire::PreferenceReport& report) {
  read_list();
  if (!LOCKSTEP_BUG(preference_pause_local)) pause_.merge(report, env_.clock.now());
}

Preference::Candidate Preference::candidate(const NodeId& id) const {
  const raft::Member* member = parts_.consensus.core().membership().find(id);
  if (member == nullptr) return {.problem = "is not a member"};
  if (!member->voter) return {.problem = "is not a voter"};
  if (!parts_.directory.reachable(id)) return {.problem = "is unreachable"};
  const auto said = id == self_ ? report() : parts_.directory.find(id)->preference;
  switch (said.health) {
    case Health::not_ready:
      return {.problem = "is not ready"};
    case Health::not_applying:
      return {.problem = "is behind in applying the log, or its disk is full"};
    case Health::stopping:
      return {.problem = "is stopping"};
    case Health::healthy:
      break;
  }
  if (const auto reach = parts_.directory.reach_of(id);
      reach && reach->missed && !LOCKSTEP_BUG(preference_ignores_reach))
    return {.problem = "does not reach node " + reach->missed->value +
                       ", which would then have no leader"};
  if (LOCKSTEP_BUG(preference_skips_wait)) return {.healthy_for = kHealthyMin};
  return {.healthy_for = milliseconds(said.healthy_ms)};
}

std::optional<NodeId> Preference::successor() const {
  if (!leads() || is_stopping_ || pause_.left(env_.clock.now()) > Duration::zero())
    return std::nullopt;
  for (const NodeId& id : preferred_) {
    if (id == self_) break;
    const Duration healthy = candidate(id).healthy_for;
    if (healthy >= kHealthyMin) return id;
    if (healthy >= kNearlyHealthy || LOCKSTEP_BUG(preference_first_only)) break;
  }
  return std::nullopt;
}

const char* Preference::lasting_work() const {
  if (parts_.execution.holds_uploads() && !LOCKSTEP_BUG(preference_drops_upload))
    return "an upload";
  if (parts_.steps.has_connections()) return "a stream with TEMP objects or attached databases";
  return nullptr;
}

void Preference::tick() {
  read_list();
  const std::optional<NodeId> target = successor();
  for (const NodeId& id : preferred_) {
    if (id == self_ || !leads()) break;
    const auto reach = parts_.directory.reach_of(id);
    if (id == target || (reach && reach->missed)) parts_.directory.ask_reach(id);
  }
  advance();
  if (!leads() || preferred_.empty() || preferred_.front() == self_) return overdue_.over();
  // The first 10 s of a healthy node are no reason for a warning.
  const Candidate best = candidate(preferred_.front());
  if (best.problem.empty() && best.healthy_for < kHealthyMin) return overdue_.over();
  overdue_.waits("the preferred leader does not lead: " + reason());
}

void Preference::advance() {
  if (is_transferring_) return;
  const TimePoint now = env_.clock.now();
  const auto target = successor();
  const auto reach = target ? parts_.directory.reach_of(*target) : std::nullopt;
  const bool is_due = reach && lasting_work() == nullptr && now - reach->heard <= kReportAgeMax;
  hold_writes(is_due);
  if (!is_due) return;
  // The writes that have been executed get their responses from this leader.
  if (parts_.execution.unapplied_pages() > 0) return;
  if (parts_.execution.is_ready() || LOCKSTEP_BUG(preference_cuts_writer)) return transfer(*target);
  if (now - *holds_since_ < kHolderGrace) return;
  if (const auto holder = parts_.steps.movable_holder()) {
    parts_.steps.freeze(holder);
    transfer(*target);
  }
}

void Preference::hold_writes(bool holds) {
  if (holds == holds_writes()) return;
  holds_since_ = holds ? std::optional(env_.clock.now()) : std::nullopt;
  holds ? poller_.start() : poller_.stop();
  parts_.hold_changed();
}

void Preference::transfer(const NodeId& target) {
  CHECK(holds_writes() && !is_transferring_);
  is_transferring_ = true;
  env_.log.write(LogLevel::info, "raft",
                 "node " + target.value + " is a preferred leader, and is healthy");
  parts_.handover.begin(target, life_.guard([this, target](const Status& status) {
    is_transferring_ = false;
    parts_.steps.freeze(std::nullopt);
    hold_writes(false);
    if (parts_.consensus.core().leader() == target) return;
    // A step-down during the transfer is part of this failure, and must not count again.
    if (!leads()) led_in_.reset();
    pause("the transfer to node " + target.value +
          " failed: " + (status ? "it was not elected" : status.error().text));
  }));
}

std::string Preference::reason() const {
  const std::optional<NodeId> leader = parts_.consensus.core().leader();
  if (preferred_.empty() || leader == preferred_.front()) return "";
  if (!leader) return "there is no leader";
  const Duration pause_left = pause_.left(env_.clock.now());
  std::string text;
  for (const NodeId& id : preferred_) {
    if (id == leader) break;
    text += (text.empty() ? "node " : "; node ") + id.value + " ";
    const Candidate each = candidate(id);
    if (!each.problem.empty()) {
      text += each.problem;
    } else if (pause_left > Duration::zero()) {
      return text + fmt::format(
                        "waits for {} s more, because the preference pauses after POST /leader, a "
                        "step-down or a failed transfer. Set preferred_leaders again to resume now",
                        (pause_left + seconds(1) - Duration(1)) / seconds(1));
    } else if (each.healthy_for < kHealthyMin) {
      text += fmt::format("has been healthy for only {} of {} s", each.healthy_for / seconds(1),
                          kHealthyMin / seconds(1));
    } else if (!leads()) {
      return text + "waits for the transfer; /status of the leader has the reason";
    } else if (env_.clock.now() - parts_.directory.find(id)->heard > kReportAgeMax) {
      return text + "has not responded to the last probe";
    } else if (const char* work = lasting_work()) {
      return text + "waits for the end of " + work + ", which a transfer would lose";
    } else {
      const bool is_writing = !is_transferring_ && parts_.execution.is_running();
      return text + (is_writing ? "waits for the end of the running write or transaction"
                                : "is about to take over");
    }
  }
  return text;
}

PreferenceStatus Preference::status() const {
  return {.reason = reason(), .pause_left = pause_.left(env_.clock.now()), .pause = pause_};
}

}  // namespace lockstep::node
