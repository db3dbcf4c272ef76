#include "node/read/remote_reads.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/common/fail_all.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kWaitingMax{"read_index_remote_queue", 65'536};
constexpr Tunable<Duration> kAskAgainAfter{"read_index_resend_interval", milliseconds(100)};

}  // namespace

RemoteReads::RemoteReads(env::Env env, std::uint32_t run, Consensus& consensus,
                         std::function<void(IndexFn)> ask_here)
    : env_(env),
      consensus_(consensus),
      ask_here_(std::move(ask_here)),
      last_id_(std::uint64_t{run} << 32),
      asker_(env, kAskAgainAfter(), [this] { look_after(); }) {}

void RemoteReads::ask(TimePoint deadline, IndexFn done) {
  if (!consensus_.core().leader()) return done(fail(Errc::no_leader, "leader not found"));
  if (waiting_.size() + asked_.size() >= kWaitingMax())
    return done(fail(Errc::busy, "too many reads are waiting"));
  // An ask that is under way was sent before this read began: it proves nothing for it.
  if (!asked_.empty() && LOCKSTEP_BUG(read_joins_sent_ask))
    return asked_.push_back({deadline, std::move(done), last_id_});
  waiting_.push_back({deadline, std::move(done)});
  send_if_due();
  asker_.start();
}

void RemoteReads::send_if_due() {
  if (waiting_.empty()) return;
  if (asked_.empty()) return send();
  if (last_id_ - asked_.front().ask + 1 >= consensus_.read_overlap()) return;
  const TimePoint due = sent_at_ + raft::kReadSpacing;
  if (due <= env_.clock.now()) return send();
  if (std::exchange(will_send_, true)) return;
  env_.turns.at(due, life_.guard([this] {
    will_send_ = false;
    send_if_due();
  }));
}

void RemoteReads::send() {
  const auto leader = consensus_.core().leader();
  if (!leader) return;
  if (consensus_.core().role() == raft::Role::leader) {
    for (Waiting& each : std::exchange(waiting_, {})) ask_here_(std::move(each.done));
    return;
  }
  ++last_id_;
  for (Waiting& each : waiting_) asked_.push_back({each.deadline, std::move(each.done), last_id_});
  waiting_.clear();
  leader_ = *leader;
  sent_at_ = env_.clock.now();
  post_last_ask();
}

void RemoteReads::post_last_ask() {
  consensus_.post(leader_,
                  wire::ReadAsk{.id = last_id_, .term = consensus_.core().term_for_reads()});
}

// The answer to an ask also serves the reads of earlier asks, whose answers may be lost.
void RemoteReads::on_reply(const NodeId& from, const wire::ReadReply& reply) {
  if (asked_.empty() || from != leader_) return;
  const bool late = reply.id < asked_.front().ask || reply.id > last_id_;
  if (late && !LOCKSTEP_BUG(late_index_believed)) {
    LOCKSTEP_DEFENCE(read_late_index_dropped);
    return;
  }
  std::vector<Waiting> answered;
  while (!asked_.empty() && (late || asked_.front().ask <= reply.id)) {
    answered.push_back(std::move(asked_.front()));
    asked_.pop_front();
  }
  send_if_due();
  env::in_slices(env_.turns, std::move(answered), life_.guard([reply](Waiting each) {
    if (!reply.granted) return each.done(fail(Errc::not_leader, "not leader"));
    each.done(reply.index);
  }));
}

// Whoever leads now is asked instead; nothing is lost by asking twice.
void RemoteReads::status_changed() {
  const auto leader = consensus_.core().leader();
  if (asked_.empty() || leader == leader_) return;
  std::move(waiting_.begin(), waiting_.end(), std::back_inserter(asked_));
  waiting_ = std::exchange(asked_, {});
  if (leader) send();
}

void RemoteReads::look_after() {
  expire();
  if (asked_.empty() && waiting_.empty()) return asker_.stop();
  if (!asked_.empty()) post_last_ask();
  send_if_due();
}

void RemoteReads::expire() {
  std::vector<IndexFn> late;
  for (auto* list : {&asked_, &waiting_}) {
    std::erase_if(*list, [&](Waiting& each) {
      if (each.deadline > env_.clock.now()) return false;
      late.push_back(std::move(each.done));
      return true;
    });
  }
  fail_all(env_.turns, life_, std::move(late),
           {Errc::timeout, "timed out waiting for the leader's response"});
}

}  // namespace lockstep::node
