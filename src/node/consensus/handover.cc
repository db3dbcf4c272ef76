#include "node/consensus/handover.h"

#include <string>
#include <utility>

namespace lockstep::node {

Handover::Handover(env::Env env, raft::RequestId id, Duration patience, Consensus& consensus)
    : env_(env), id_(id), patience_(patience), consensus_(consensus) {}

void Handover::begin(std::optional<NodeId> target, Done done) {
  if (consensus_.core().role() != raft::Role::leader)
    return done(fail(Errc::not_leader, "not leader"));
  if (done_) return done(fail(Errc::busy, "a leadership transfer is already in progress"));
  done_ = std::move(done);
  ++attempt_;
  env_.turns.at(env_.clock.now() + patience_, life_.guard([this, attempt = attempt_] {
    if (attempt != attempt_) return;
    if (consensus_.core().role() != raft::Role::leader) return answer({});
    answer(fail(Errc::timeout, "leadership transfer timeout"));
  }));
  const std::string to = target ? "node " + target->value : "the most up-to-date voter";
  consensus_.transfer(id_, std::move(target));
  // A refusal has already been answered inside the call.
  if (done_) env_.log.write(LogLevel::info, "raft", "transferring leadership to " + to);
}

void Handover::refused(const raft::Refused& refused) {
  const bool busy = refused.reason == raft::Refusal::transferring;
  answer(busy ? fail(Errc::busy, "a leadership transfer is already in progress")
              : fail(Errc::invalid, "cannot find peer"));
}

// Who has waited for it is going to write next, and needs a leader for that.
void Handover::status_changed() {
  if (consensus_.core().role() != raft::Role::leader && consensus_.core().leader()) answer({});
}

void Handover::answer(Status status) {
  if (!done_) return;
  ++attempt_;
  std::exchange(done_, nullptr)(std::move(status));
}

}  // namespace lockstep::node
