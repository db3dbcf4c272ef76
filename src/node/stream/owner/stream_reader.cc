#include "node/stream/owner/stream_reader.h"

#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/read/reader.h"
#include "node/stream/owner/leader_wait.h"

namespace lockstep::node {
namespace {

// For the read index to be applied.
constexpr Tunable<Duration> kStreamReadWait{"stream_read_apply_timeout", seconds(10)};
// For one response of the leader.
constexpr Tunable<Duration> kReadIndexWait{"stream_read_index_timeout", seconds(1)};

bool is_session_read(const StreamReader::Job& job) {
  return job.session != nullptr && job.session->wants_session_reads();
}

}  // namespace

StreamReader::StreamReader(env::Env env, RequestSeeds seeds, const Streams::Parts& node)
    : env_(env), seeds_(std::move(seeds)), node_(node) {}

void StreamReader::run(Job job) {
  const auto shared = std::make_shared<Running>(Running{std::move(job)});
  if (shared->snapshot != nullptr && shared->snapshot->phase == StreamSnapshot::Phase::open)
    return query(shared);
  node_.applier.expect_readers();
  if (LOCKSTEP_BUG(owner_reads_unconfirmed) && node_.consensus.core().role() != raft::Role::leader)
    return read_at(shared, node_.applier.applied());
  if (is_session_read(*shared) && node_.serves_session_reads()) {
    if (const auto position = shared->session->index_to_await())
      return await_position(shared, *position);
  }
  ask_index(shared);
}

// A position that this node does not know to be committed may be on its way, or may not exist. The
// read then also asks for a read index, and takes whichever comes first. So it needs no timeout,
// and is never slower than a linearizable read.
void StreamReader::await_position(const JobPtr& job, LogIndex position) {
  if (LOCKSTEP_BUG(position_not_awaited)) return read_in_session(job, node_.applier.applied());
  if (position <= node_.consensus.core().commit()) return read_in_session(job, position);
  node_.applier.when_applied(
      position, env_.clock.now() + kReadIndexWait(),
      life_.guard([this, position, weak = std::weak_ptr(job)](bool is_applied) {
        const JobPtr waiting = weak.lock();
        if (is_applied && waiting != nullptr && !waiting->is_decided)
          read_in_session(waiting, position);
      }));
  ask_index(job);
}

void StreamReader::read_in_session(const JobPtr& job, LogIndex position) {
  job->is_decided = true;
  ++session_reads_.session;
  read_at(job, position);
}

void StreamReader::ask_index(const JobPtr& job) {
  if (job->is_decided) return;
  node_.gate.ask_index(kReadIndexWait(), life_.guard([this, job](Result<LogIndex> index) {
    if (job->is_decided) return;
    if (index) {
      job->is_decided = true;
      if (is_session_read(*job)) ++session_reads_.linearizable;
      if (job->session != nullptr) job->session->observe({.index = *index, .is_current = true});
      return read_at(job, *index);
    }
    const TimePoint now = env_.clock.now();
    if (job->demand->has_ended() || !may_wait_for_leader(node_) ||
        index.error().code == Errc::busy || now - job->started >= kStreamRetryTime()) {
      job->is_decided = true;
      return job->done(std::unexpected(std::move(index).error()));
    }
    env_.turns.at(now + kStreamRetryPause(), life_.guard([this, job] { ask_index(job); }));
  }));
}

void StreamReader::read_at(const JobPtr& job, LogIndex index) {
  node_.applier.when_applied(
      index, env_.clock.now() + kStreamReadWait(), life_.guard([this, job](bool is_applied) {
        if (!is_applied || job->demand->has_ended())
          return job->done(fail(Errc::timeout, "this node has not applied its log in time"));
        // A read that has failed may already have opened the snapshot, so the first floor stays.
        StreamSnapshot* const snapshot = job->snapshot;
        if (snapshot != nullptr && snapshot->phase == StreamSnapshot::Phase::reserved) {
          snapshot->phase = StreamSnapshot::Phase::submitted;
          // The leader repeats no read if this is the end of its log, so it must be a lower bound.
          snapshot->floor = LOCKSTEP_BUG(stale_snapshot_not_repeated) && is_session_read(*job)
                                ? node_.consensus.core().last_index()
                                : node_.applier.applied();
          snapshot->since = env_.clock.now();
        }
        query(job);
      }));
}

void StreamReader::query(const JobPtr& job) {
  const wire::Stamp stamp{job->time.value_or(env_.clock.wall()),
                          seeds_.next(),
                          node_.consensus.stream_foreign_keys(),
                          {}};
  wire::stamp_command(job->command, stamp);
  const auto read = std::make_shared<sql::StreamRead>(
      job->state, job->snapshot != nullptr ? job->snapshot->connection.get() : nullptr,
      job->only_describes, node_.consensus.cluster_version() >= wire::kQuotingVersion);
  auto done = [job, read, stamp](const Result<Answer>& answer) {
    if (!answer) return job->done(std::unexpected(answer.error()));
    if (!read->outcome || job->demand->has_ended())
      return job->done(fail(Errc::busy, answer->result.error));
    if (job->snapshot != nullptr) job->snapshot->phase = StreamSnapshot::Phase::open;
    job->done(Outcome{*read, stamp});
  };
  node_.pool.query(job->command, {.demand = job->demand, .stream = job->parts, .stream_read = read},
                   {}, life_.guard(std::move(done)));
}

}  // namespace lockstep::node
