#include "node/consensus/consensus.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "node/common/settings.h"
#include "wire/frames.h"

namespace lockstep::node {

ElectionHold::ElectionHold(Consensus& consensus) : consensus_(&consensus) {
  consensus_->hold_elections(true);
}

ElectionHold::~ElectionHold() {
  if (consensus_ != nullptr) consensus_->hold_elections(false);
}

void ElectionHold::release() {
  Consensus* const consensus = std::exchange(consensus_, nullptr);
  if (consensus == nullptr) return;
  consensus->hold_elections(false);
  consensus->look_at_deadline();
}

namespace {

// A disk may be as slow as this, and works.
constexpr std::uint64_t kSlowDiskBytesPerMs = 10'000;
// Larger entries gain little from sharing a sync or a message.
constexpr Tunable<std::uint64_t> kDeferredBytesMax{"raft_deferred_bytes", std::uint64_t{64} << 10U};
// The executor stops at 32 unapplied entries, and should have work while these replicate.
constexpr Tunable<std::size_t> kDeferredEntriesMax{"raft_deferred_entries", 16};
constexpr Tunable<Duration> kDeferralMax{"raft_deferral_timeout", milliseconds(2)};
// With raft::kReadSpacing, this limit delays no read up to a round trip of 32 ms.
constexpr Tunable<std::size_t> kReadOverlapMax{"read_index_overlap", 32};

}  // namespace

Consensus::Consensus(env::Env env, Options options, storage::RaftLog& log, storage::VoteFile& vote,
                     raft::Recovered recovered, Listener listener)
    : Consensus({options.cluster, recovered}, env, std::move(options), log, vote,
                std::move(recovered), std::move(listener)) {}

Consensus::Consensus(const ClusterIdentity::Stored& stored, env::Env env, Options&& options,
                     storage::RaftLog& log, storage::VoteFile& vote, raft::Recovered&& recovered,
                     Listener&& listener)
    : env_(env),
      self_(options.raft.self),
      raft_addr_(std::move(options.raft_addr)),
      since_(options.since),
      log_(log),
      core_(options.raft, options.seed, std::move(recovered), env.clock.now()),
      identity_(core_, stored, std::move(options.recover_members),
                [this](ClusterId cluster) { store_cluster_id(cluster); }),
      events_(env.log, self_, core_, options.leader_changes),
      cache_(options.cache_bytes_max),
      writer_(env, log, vote, options.log_batch_bytes_max,
              {.persisted = [this](Ticket ticket) { persisted(ticket); },
               .space = [this](bool space) { listener_.space(space); },
               .failed = [this](Error error) { listener_.failed(std::move(error)); }}),
      listener_(std::move(listener)),
      deferred_bytes_max_(std::min(kDeferredBytesMax(), options.raft.message_bytes_max)),
      // As many as the core has under way: a follower must not catch up more slowly because what it
      // lacks is on the disk.
      fetches_max_(std::max<std::uint64_t>(
          2, options.raft.inflight_bytes_max /
                 std::max<std::uint64_t>(1, options.raft.message_bytes_max))),
      freight_(env,
               {.run = options.run,
                .piece_bytes = options.piece_bytes,
                .queue_max = options.raft.heartbeat_interval},
               freight_listener()) {}

template <class Step>
void Consensus::step(Step step) {
  raft::Effects effects;
  step(env_.clock.now(), effects);
  carry_out(effects);
}

void Consensus::start() {
  events_.started();
  step([this](TimePoint now, raft::Effects& out) { core_.start(now, out); });
}

void Consensus::bootstrap(const raft::Membership& membership) {
  step([&](TimePoint now, raft::Effects& out) { CHECK(core_.bootstrap(now, membership, out)); });
}

void Consensus::hold_elections(bool held) {
  held ? ++holds_ : --holds_;
  core_.hold_elections(holds_ > 0);
}

void Consensus::look_at_deadline() {
  step([this](TimePoint now, raft::Effects& out) { core_.deadline_reached(now, out); });
}

bool Consensus::receive(raft::Message message) {
  bool believed = true;
  step([&](TimePoint now, raft::Effects& out) {
    core_.receive(now, std::move(message), out);
    believed = !out.disbelieved;
  });
  return believed;
}

void Consensus::alive(const NodeId& from, Term term) {
  step([&](TimePoint now, raft::Effects& out) { core_.alive(now, from, term, out); });
}

std::expected<raft::Position, raft::Refusal> Consensus::propose(raft::EntryKind kind,
                                                                Blob payload) {
  const bool fits = deferred_.bytes + payload.size() <= deferred_bytes_max_;
  const bool waits = std::exchange(defers_next_, false) && fits &&
                     deferred_.writes.size() + 1 < kDeferredEntriesMax();
  std::expected<raft::Position, raft::Refusal> outcome;
  step([&](TimePoint now, raft::Effects& out) {
    core_.propose(now, {{.id = 0, .payload = std::move(payload), .kind = kind}}, out);
    CHECK(out.accepted.size() + out.refused.size() == 1);
    if (out.accepted.empty()) {
      outcome = std::unexpected(std::exchange(out.refused, {}).front().reason);
    } else {
      outcome = std::exchange(out.accepted, {}).front().at;
      if (waits || (fits && !deferred_.empty())) defer(out);
    }
    if (!waits) flush_deferred();
  });
  return outcome;
}

void Consensus::defer(raft::Effects& effects) {
  if (deferred_.empty())
    deferral_timer_ =
        env_.turns.at(env_.clock.now() + kDeferralMax(), life_.guard([this] { flush_deferred(); }));
  cache_.follow(effects.write.value());
  deferred_.take(effects);
}

void Consensus::flush_deferred() {
  if (deferred_.empty()) return;
  env_.turns.cancel(std::exchange(deferral_timer_, {}));
  DeferredEntries all = std::exchange(deferred_, {});
  write_to_log(merge_writes(std::move(all.writes)));
  if (core_.role() != raft::Role::leader) return;
  for (raft::Message& message : all.messages) send(std::move(message));
}

void Consensus::write_to_log(raft::Write write) {
  if (!disk_busy_since_) disk_busy_since_ = env_.clock.now();
  writer_.add(std::move(write));
}

void Consensus::read(raft::RequestId id, const std::optional<raft::Asker>& asker) {
  core_.limit_read_rounds(read_overlap());
  step([&](TimePoint now, raft::Effects& out) { core_.read(now, id, out, asker); });
}

std::size_t Consensus::read_overlap() const {
  return cluster_version() >= wire::kLatencyVersion ? kReadOverlapMax() : 1;
}

void Consensus::await_commit(LogIndex index) {
  const auto leader = core_.leader();
  if (index <= core_.commit() || !leader || *leader == self_) return;
  // The last request covers the indexes before its own, unless that is beyond the leader's log.
  const bool is_covered =
      index == awaited_.index || (index < awaited_.index && awaited_.index <= core_.last_index());
  if ((is_covered && awaited_.term == core_.term()) || cluster_version() < wire::kLatencyVersion)
    return;
  awaited_ = {index, core_.term()};
  post(*leader, wire::CommitAsk{index});
}

void Consensus::commit_awaited(const NodeId& from, LogIndex index) {
  step([&](TimePoint now, raft::Effects& out) { core_.commit_awaited(now, from, index, out); });
}

void Consensus::commit_reported(const NodeId& from, raft::Position at) {
  if (at.index <= core_.commit()) return;
  step([&](TimePoint now, raft::Effects& out) { core_.commit_reported(now, from, at, out); });
}

void Consensus::change_membership(raft::RequestId id, const NodeId& node,
                                  std::optional<raft::Member> member) {
  step([&](TimePoint now, raft::Effects& out) {
    core_.change_membership(now, id, node, std::move(member), out);
  });
}

void Consensus::transfer(raft::RequestId id, std::optional<NodeId> target) {
  step([&](TimePoint now, raft::Effects& out) { core_.transfer(now, id, std::move(target), out); });
}

void Consensus::name_cluster(raft::RequestId id, ClusterId cluster) {
  step([&](TimePoint now, raft::Effects& out) { core_.name_cluster(now, id, cluster, out); });
}

void Consensus::change_settings(raft::RequestId id, std::string settings) {
  step([&](TimePoint now, raft::Effects& out) {
    core_.change_settings(now, id, std::move(settings), out);
  });
}

void Consensus::admit(const storage::VoteFile::Admission& admission, ClusterId cluster,
                      std::move_only_function<void()> done) {
  writer_.note([admission, cluster](
                   storage::VoteFile& vote) { return vote.store_admission(admission, cluster); },
               [this, admission, cluster, done = std::move(done)]() mutable {
                 core_.set_fence(admission.fence);
                 identity_.admitted(cluster);
                 since_ = admission.since;
                 done();
               });
}

void Consensus::keep_claims(bool founded_alone, ClusterId claimed_by) {
  writer_.note([founded_alone, claimed_by](storage::VoteFile& vote) {
    auto kept = vote.cluster();
    kept.founded_alone = founded_alone;
    kept.claimed_by = claimed_by;
    return vote.store_cluster(kept);
  });
}

void Consensus::store_cluster_id(ClusterId cluster) {
  writer_.note([cluster](storage::VoteFile& vote) {
    auto kept = vote.cluster();
    kept.id = cluster;
    kept.recovering = false;
    return vote.store_cluster(kept);
  });
}

const raft::Membership& Consensus::committed_membership() const {
  return core_.membership_at(core_.commit());
}

std::optional<bool> Consensus::foreign_keys() const {
  const auto settings = settings_of(core_.membership());
  return settings ? std::optional(settings->foreign_keys) : std::nullopt;
}

std::optional<bool> Consensus::stream_foreign_keys() const {
  const auto settings = settings_of(core_.membership());
  if (!settings) return std::nullopt;
  return settings->foreign_keys ||
         (settings->stream_foreign_keys && !LOCKSTEP_BUG(stream_foreign_keys_from_owner));
}

Duration Consensus::disk_waits() const {
  if (!disk_busy_since_) return Duration::zero();
  const Duration writes = milliseconds(writer_.bytes_under_way() / kSlowDiskBytesPerMs);
  return std::max(Duration::zero(), env_.clock.now() - *disk_busy_since_ - writes);
}

void Consensus::resign() {
  events_.set_resigning(true);
  step([this](TimePoint now, raft::Effects& out) { core_.resign(now, out); });
  events_.set_resigning(false);
}

void Consensus::compact(LogIndex index) {
  if (index < core_.first_index()) return;
  const raft::Position base{index, *core_.term_at(index)};
  // At once for everybody who asks from now on; jobs that were asked before run before the drop.
  core_.compacted(index);
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0}, [this, base] { return log_.drop_through(base); },
      life_.guard([this](Status status) {
        if (!status) listener_.failed(std::move(status).error());
      }));
}

void Consensus::applied(LogIndex index) {
  cache_.trim(index);
}

void Consensus::persisted(Ticket ticket) {
  step([&](TimePoint now, raft::Effects& out) { core_.persisted(now, ticket, out); });
  cache_.shed(core_.durable_index());
  disk_busy_since_ = env_.clock.now();
  if (!writer_.idle()) return;
  disk_busy_since_.reset();
  listener_.disk_idle();
}

void Consensus::carry_out(raft::Effects& effects) {
  if (!deferred_.empty() && deferred_.must_precede(effects)) flush_deferred();
  // The write is queued before anything is told, so that whoever is told sees the cache that
  // belongs to it.
  if (effects.write) {
    cache_.follow(*effects.write);
    write_to_log(std::move(*effects.write));
  }
  for (auto& message : effects.messages) send(std::move(message));
  set_deadline(effects.deadline);
  marker_.follow();
  // Entries of a leader that was deposed are the next one's to send.
  if (effects.status_changed && core_.role() != raft::Role::leader)
    freight_.drop(wire::Track::entries);
  if (effects.apply_more) events_.commit_advanced();
  if (effects.status_changed) events_.status_changed();
  if (effects.status_changed) listener_.status_changed();
  for (const auto& accepted : effects.accepted) listener_.accepted(accepted);
  for (const auto& refused : effects.refused) listener_.refused(refused);
  for (const auto& granted : effects.reads) listener_.read_granted(granted);
  if (effects.contradicted) listener_.contradicted();
  identity_.follow_log();
  if (effects.image_wanted) listener_.image_wanted(*effects.image_wanted);
  if (effects.apply_more) listener_.apply_more();
}

void Consensus::set_deadline(TimePoint deadline) {
  if (deadline == deadline_) return;
  // An election deadline moves with every heartbeat; re-arming only for an earlier one keeps that
  // free. Waking too early is harmless: the core answers with the deadline that holds by then.
  if (timer_.value != 0 && deadline > deadline_) return;
  if (timer_.value != 0) env_.turns.cancel(timer_);
  timer_ = {};
  deadline_ = deadline;
  if (deadline == kNever) return;
  timer_ = env_.turns.at(deadline, life_.guard([this] {
    timer_ = {};
    deadline_ = kNever;
    look_at_deadline();
  }));
}

}  // namespace lockstep::node
