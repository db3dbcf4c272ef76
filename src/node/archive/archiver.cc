#include "node/archive/archiver.h"

#include <algorithm>
#include <utility>

#include "node/archive/session.h"

namespace lockstep::node {
namespace {

// A follower does not know how far the archive is. It keeps the entries of at least this many
// upload intervals, so that it can continue the history if it becomes the leader.
constexpr int kHeldIntervals = 30;

}  // namespace

Archiver::Archiver(ArchiveContext context)
    : context_(std::move(context)),
      sampled_at_(context_.env.clock.now()),
      ticker_(context_.env, context_.target.policy.interval, [this] { tick(); }) {
  context_.snapshotter.hold_for_archive(older_);
  applied(context_.applier.applied());
  ticker_.start();
}

Archiver::~Archiver() = default;

void Archiver::applied(LogIndex index) {
  const WallTime now = context_.env.clock.wall();
  context_.times.note(index, now);
  ArchiveStatus& status = context_.target.status;
  if (session_ && !status.pending_since && index > status.archived) status.pending_since = now;
}

// Once an entry of its own term is applied, a leader has applied all that earlier ones archived.
bool Archiver::may_archive() const {
  const raft::Core& core = context_.consensus.core();
  return core.role() == raft::Role::leader &&
         core.term_at(context_.applier.applied()) == core.term() &&
         !context_.consensus.committed_membership().cluster.is_nil() && context_.in_service();
}

void Archiver::tick() {
  const raft::Core& core = context_.consensus.core();
  context_.times.forget_through(core.first_index().prev());
  if (session_ && (!may_archive() || session_->is_over())) session_.reset();
  if (!session_ && may_archive()) session_ = std::make_unique<ArchiveSession>(context_);
  if (session_)
    session_->tick();
  else
    hold_recent_log();
}

void Archiver::hold_recent_log() {
  const TimePoint now = context_.env.clock.now();
  if (now - sampled_at_ < kHeldIntervals * context_.target.policy.interval) return;
  sampled_at_ = now;
  older_ = std::exchange(newer_, context_.applier.applied());
  context_.snapshotter.hold_for_archive(older_);
}

}  // namespace lockstep::node
