#include "node/read/reader.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "wire/cluster_stamp.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kAskedMax{"read_index_queue", 65'536};

}  // namespace

ReadGate::ReadGate(env::Env env, RequestSeeds seeds, std::uint32_t run, Consensus& consensus,
                   Proposer& proposer, Applier& applier, ReadPool& pool)
    : env_(env),
      seeds_(std::move(seeds)),
      consensus_(consensus),
      proposer_(proposer),
      applier_(applier),
      pool_(pool),
      visible_(std::make_shared<VisibleIndex>(applier.applied().value)),
      remote_(env, run, consensus, [this](IndexFn asked) { ask_core(std::move(asked)); }) {}

void ReadGate::read(ReadLevel level, std::string command, Duration wait, ReadTerms terms,
                    AnswerFn done) {
  applier_.expect_readers();
  if (level == ReadLevel::strong)
    return strong(std::move(command), std::move(terms), std::move(done));
  // 'now' and random() in a read: the same injection as for writes.
  wire::stamp_command(command, {env_.clock.wall(), seeds_.next(), consensus_.foreign_keys(), {}});
  wire::stamp_cluster(command, consensus_.identity().cluster());
  if (level == ReadLevel::none)
    return pool_.query(std::move(command), std::move(terms), {}, std::move(done));
  if (level == ReadLevel::linearizable)
    return linearizable(std::move(command), wait, std::move(terms), std::move(done));
  if (consensus_.core().role() != raft::Role::leader)
    return done(fail(Errc::not_leader, "not leader"));
  pool_.query(std::move(command), std::move(terms), {}, std::move(done));
}

void ReadGate::linearizable(std::string command, Duration wait, ReadTerms terms, AnswerFn done) {
  if (asked_.size() >= kAskedMax()) return done(fail(Errc::busy, "too many reads are waiting"));
  const TimePoint deadline = env_.clock.now() + wait;
  auto granted = [this, deadline, command = std::move(command), terms = std::move(terms),
                  done = std::move(done)](Result<LogIndex> index) mutable {
    if (!index) return done(std::unexpected(std::move(index).error()));
    applier_.when_applied(
        *index, deadline,
        [this, index = *index, command = std::move(command), terms = std::move(terms),
         done = std::move(done)](bool applied) mutable {
          if (applied)
            return pool_.query(std::move(command), std::move(terms), {}, std::move(done));
          done(fail(Errc::timeout, "index " + to_string(index) + ": timeout waiting for fsm"));
        });
  };
  ask_index(wait, std::move(granted));
}

void ReadGate::ask_index(Duration wait, IndexFn done) {
  if (consensus_.core().role() == raft::Role::leader) return ask_core(std::move(done));
  remote_.ask(env_.clock.now() + wait, std::move(done));
}

void ReadGate::will_apply(LogIndex last) {
  visible_->store(std::max(visible_->load(), last.value));
}

void ReadGate::ask_core(IndexFn done, const std::optional<raft::Asker>& asker) {
  const raft::RequestId id = ++last_id_;
  asked_.emplace(id, std::move(done));
  consensus_.read(id, asker);
}

void ReadGate::granted(const raft::ReadGranted& granted) {
  auto node = asked_.extract(granted.id);
  if (!node.empty()) node.mapped()(granted.index);
}

void ReadGate::refused(const raft::Refused& refused) {
  auto node = asked_.extract(refused.id);
  if (!node.empty()) node.mapped()(fail(Errc::not_leader, "not leader"));
}

void ReadGate::on_ask(const NodeId& from, const wire::ReadAsk& ask) {
  if (asked_.size() >= kAskedMax()) return;  // As if lost: it is asked again.
  auto reply = [this, from, id = ask.id](Result<LogIndex> index) {
    consensus_.post(
        from, wire::ReadReply{
                  .id = id, .granted = index.has_value(), .index = index.value_or(LogIndex{})});
  };
  ask_core(std::move(reply), raft::Asker{from, ask.term});
}

// The entry only fixes a point in the order; the rows are read here, once that point is applied.
void ReadGate::strong(std::string command, ReadTerms terms, AnswerFn done) {
  if (LOCKSTEP_BUG(strong_read_unordered))
    return pool_.query(std::move(command), std::move(terms), {}, std::move(done));
  wire::stamp_command(command, {env_.clock.wall(), seeds_.next(), consensus_.foreign_keys(), {}});
  wire::stamp_cluster(command, consensus_.identity().cluster());
  proposer_.order_read(life_.guard([this, command = std::move(command), terms = std::move(terms),
                                    done = std::move(done)](Result<Answer> answer) mutable {
    if (!answer) return done(std::move(answer));
    pool_.query(std::move(command), std::move(terms), answer->raft_index, std::move(done));
  }));
}

}  // namespace lockstep::node
