#include "node/archive/archiver.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "node/archive/session.h"
#include "node/archive/standby.h"
#include "node/common/lineage.h"

namespace lockstep::node {
namespace {

// While a node hears from its leader without a break, what it hears is assumed to be at most this
// many election timeouts old. A deposed leader steps down within the same time.
constexpr int kStaleTimeouts = 3;
constexpr Tunable<Duration> kDrainPoll{"archive_drain_poll", milliseconds(20)};
// A successor uploads the same entries, but knows their times less exactly.
constexpr Tunable<Duration> kDrainLimitWithSuccessor{"archive_drain_timeout_with_successor",
                                                     seconds(2)};
constexpr Tunable<std::uint64_t> kDrainFailuresMax{"archive_drain_failures_max", 5};

// A slack that reaches back to the year 1970.
std::uint64_t unknown_slack(WallTime now) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(now.unix_ms, 1));
}

}  // namespace

Archiver::Archiver(ArchiveParts parts)
    : context_(std::make_unique<ArchiveContext>(std::move(parts))),
      ran_at_(context_->now()),
      ticker_(context_->env, context_->period(), [this] { tick(); }),
      drain_ticker_(context_->env, kDrainPoll(), [this] { continue_drain(); }) {
  context_->changed = [this] {
    publish();
    check_invariants();
  };
  context_->target.drain = std::bind_front(&Archiver::begin_drain, this);
  context_->hold_log_after({});
  const WallTime now = context_->env.clock.wall();
  context_->times.note(context_->applier.applied(), now, unknown_slack(now));
  ticker_.start();
}

Archiver::~Archiver() {
  context_->target.drain = nullptr;
  ArchiveStatus& status = context_->target.status;
  ArchiveStatus idle;
  idle.failures = status.failures;
  idle.bases = status.bases;
  idle.gaps = status.gaps;
  status = std::move(idle);
}

// The time of a commit is the moment at which its leader applies it, and responds to the client.
void Archiver::applied(LogIndex index) {
  CHECK(index >= led_through_);
  watch_for_pause();
  const raft::Core& core = context_->consensus.core();
  const WallTime now = context_->env.clock.wall();
  std::uint64_t slack = unknown_slack(now);
  if (commit_floor_)
    slack = static_cast<std::uint64_t>(
        std::chrono::ceil<milliseconds>(context_->now() - *commit_floor_).count());
  const bool is_exact = core.role() == raft::Role::leader && core.term_at(index) == core.term() &&
                        context_->now() >= unsure_until_;
  if (is_exact) {
    if (core.term_at(led_through_) != core.term())
      context_->times.note(context_->end_of_earlier_terms(), now, slack);
    led_through_ = index;
  }
  context_->times.note(index, now, is_exact ? 0 : slack);
  watch_for_empty_database();
  ArchiveStatus& status = context_->target.status;
  if (session_ && !status.pending_since && index > status.archived) status.pending_since = now;
  check_invariants();
}

// A leader that is to restore a backup is not in service while its database is empty.
void Archiver::watch_for_empty_database() {
  if (!is_database_empty_) return;
  is_database_empty_ = context_->database.status().pages <= 1;
  if (is_database_empty_ && may_lead() && context_->in_service()) context_->has_served_empty = true;
}

void Archiver::watch_for_pause() {
  const TimePoint now = context_->now();
  if (now - std::exchange(ran_at_, now) <= context_->period() + context_->election_timeout) return;
  in_contact_since_ = kNever;
  if (context_->has_peers()) unsure_until_ = now + kStaleTimeouts * context_->election_timeout;
}

void Archiver::advance_commit_floor() {
  const TimePoint now = context_->now();
  const bool leads = may_lead();
  const auto contact = leads ? std::optional(now) : context_->consensus.core().leader_contact();
  if (!contact || now - *contact > context_->election_timeout) {
    in_contact_since_ = kNever;
    return;
  }
  in_contact_since_ = std::min(in_contact_since_, now);
  // A new leader knows all that is committed only once it has committed an entry of its own term.
  const raft::Core& core = context_->consensus.core();
  if (core.term_at(context_->applier.applied()) != core.term()) return;
  const Duration margin = context_->period() + kStaleTimeouts * context_->election_timeout;
  const auto current_at = leads ? std::optional(now) : context_->current_at();
  if (current_at && *current_at >= in_contact_since_ + margin)
    commit_floor_ = std::max(commit_floor_, std::optional(*current_at - margin));
}

// Once an entry of its own term is applied, a leader has applied all that earlier ones archived.
bool Archiver::may_lead() const {
  const raft::Core& core = context_->consensus.core();
  return core.role() == raft::Role::leader &&
         core.term_at(context_->applier.applied()) == core.term();
}

void Archiver::choose_role() {
  const bool is_in_service = !context_->cluster().is_nil() && context_->in_service();
  if (std::exchange(cluster_, context_->cluster()) != context_->cluster() || !is_in_service) {
    session_.reset();
    standby_.reset();
    shipper_.reset();
  }
  if (!is_in_service) return;
  if (session_ && session_->is_over()) session_.reset();
  if (!session_ && may_lead()) {
    standby_.reset();
    shipper_.reset();
    session_ = std::make_unique<ArchiveSession>(*context_, shipper_);
  }
  if (!session_ && !standby_)
    standby_ = std::make_unique<ArchiveStandby>(*context_, shipper_, led_through_);
}

void Archiver::tick() {
  watch_for_pause();
  watch_for_empty_database();
  advance_commit_floor();
  context_->times.forget_through(context_->consensus.core().first_index().prev());
  context_->keys.tick(context_->now());
  choose_role();
  if (session_) session_->tick();
  if (standby_) standby_->tick();
  if (standby_ && context_->keys.is_encrypted())
    context_->keys.compare_with_leader(
        context_->now(), [key = context_->target.prefix + leader_mark(to_string(cluster_))](
                             env::ObjectStore& store) { return store.stat(key); });
  publish();
  check_invariants();
}

void Archiver::publish() {
  ArchiveStatus& status = context_->target.status;
  ArchiveStatus next;
  next.failures = status.failures;
  next.bases = status.bases;
  next.gaps = status.gaps;
  next.keys.file = context_->keys.file().value_or(env::KeyIds{});
  if (shipper_) next.error = shipper_->error();
  if (standby_ && next.error.empty()) next.error = standby_->error();
  if (standby_) {
    next.keys = context_->keys.follower_report();
    next.warning = next.keys.warning("objects of this cluster's archive");
  }
  if (session_) session_->describe(next);
  if (status.error.empty() && !next.error.empty())
    context_->log(LogLevel::warning, "archiving failed and is being retried: " + next.error);
  if (!status.error.empty() && next.error.empty() && status.active == next.active)
    context_->log(LogLevel::info, "archiving works again");
  status = std::move(next);
}

void Archiver::begin_drain(std::function<void()> done) {
  drain_ = Drain{.began = context_->now(),
                 .failures = context_->target.status.failures,
                 .done = std::move(done)};
  context_->is_draining = !LOCKSTEP_BUG(archive_stop_drops_tail);
  drain_ticker_.poke();
  check_invariants();
}

void Archiver::continue_drain() {
  CHECK(drain_);
  if (context_->is_draining) tick();
  const ArchiveStatus& status = context_->target.status;
  const bool is_behind = context_->is_draining && ((session_ && !session_->has_caught_up()) ||
                                                   (standby_ && !standby_->has_caught_up()));
  const bool has_successor = standby_ && standby_->has_successor();
  const Duration limit = has_successor ? kDrainLimitWithSuccessor() : kArchiveDrainTimeout();
  if (is_behind && context_->now() < drain_->began + limit &&
      status.failures < drain_->failures + kDrainFailuresMax())
    return;
  if (is_behind && !has_successor)
    context_->log(LogLevel::warning,
                  fmt::format("stopping before the archive can restore index {}: {}. The next "
                              "leader uploads the rest; keep the data directory until then",
                              context_->applier.applied().value,
                              status.error.empty() ? "the upload takes too long" : status.error));
  context_->is_draining = false;
  drain_ticker_.stop();
  std::exchange(drain_, std::nullopt)->done();
}

void Archiver::check_invariants() const {
  CHECK(!session_ || !standby_);
  CHECK(drain_.has_value() == drain_ticker_.running());
  CHECK(drain_ || !context_->is_draining);
  if (session_) session_->check_invariants();
  if (!shipper_) return;
  CHECK(session_ || standby_);
  shipper_->check_invariants();
}

}  // namespace lockstep::node
