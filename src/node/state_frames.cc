// What comes from other nodes: is it for this one, and for which of its parts.
#include <algorithm>
#include <utility>
#include <variant>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "node/state.h"

namespace lockstep::node {
namespace {

// A member whose damaged entries were never committed needs an image that stands behind them, and
// an idle cluster would never come so far. So its leader goes there by entries that do nothing,
// some at a time: the member asks again.
void lengthen_log(const raft::Core& core, Proposer& proposer, LogIndex wanted) {
  constexpr std::uint64_t kAtOnce = 256;
  const LogIndex last = core.last_index();
  if (core.role() == raft::Role::leader && core.commit() >= last && wanted > last)
    proposer.pad_log(std::min(wanted - last, kAtOnce));
}

}  // namespace

struct Node::State::FrameVisitor {
  State& node;
  const NodeId& from;
  const std::string& address;
  ClusterId cluster;

  void operator()(raft::Message& message) {
    // Who holds nothing has no place in consensus before it is let in or has founded.
    const bool outside = node.joiner.waits_for_admission() || node.founding.is_looking();
    if (outside || node.is_cast_out()) return;
    node.founding.heard_consensus(from);
    const auto* append = std::get_if<raft::Append>(&message.body);
    const auto commit = append ? std::optional(append->commit) : std::nullopt;
    const Term term = message.term;
    if (!node.consensus.receive(std::move(message)))
      return node.doorkeeper.turn_away_lie(from, address);
    const raft::Core& core = node.consensus.core();
    if (!commit || core.term() != term || core.leader() != from) return;
    node.can_tell_lag = true;
    node.lag.told(node.env.clock.now(), std::max(*commit, core.commit()), node.applier.applied());
    node.step_server.heard_leader(from);
  }
  void operator()(wire::Forward& request) {
    if (!node.out_of_service()) node.forwarder.on_request(from, std::move(request), node.serve);
  }
  void operator()(wire::ForwardReply& reply) { node.forwarder.on_reply(from, std::move(reply)); }
  void operator()(wire::ForwardDrop& drop) { node.forwarder.on_drop(from, drop); }
  void operator()(wire::SettleRequest& request) { node.forwarder.on_settle_request(from, request); }
  void operator()(wire::SettleReply& reply) { node.forwarder.on_settle_reply(reply); }
  void operator()(wire::OpenStreams& list) {
    if (!node.streams.on_aborted_list(list)) node.step_server.on_list(from, list);
  }
  void operator()(wire::JoinAsk& ask) {
    if (!node.is_cast_out()) node.membership.on_join_ask(cluster, ask);
  }
  void operator()(wire::JoinReply& reply) { node.joiner.on_reply({from, address, cluster}, reply); }
  void operator()(wire::ProbeAsk& ask) { node.directory.on_ask(from, ask); }
  void operator()(wire::ProbeReply& reply) { node.directory.on_reply(from, std::move(reply)); }
  void operator()(wire::ReadAsk& ask) {
    // A follower is ready once it has applied a read index, so it gets none during a restore.
    if (node.proposer.awaits_restore() && !LOCKSTEP_BUG(ready_before_restore)) return;
    node.reads.on_ask(from, ask);
  }
  void operator()(wire::ReadReply& reply) { node.reads.on_reply(from, reply); }
  void operator()(wire::CommitAsk& ask) { node.consensus.commit_awaited(from, ask.index); }
  void operator()(wire::ImageAsk& ask) {
    // What may be wrong is given to nobody.
    if (node.out_of_service()) return;
    if (ask.session == 0 && node.consensus.core().membership().find(from) != nullptr)
      lengthen_log(node.consensus.core(), node.proposer, ask.least);
    node.images.on_ask(from, ask);
  }
  void operator()(wire::ImageReply& reply) { node.fetcher.on_reply(from, std::move(reply)); }
  void operator()(wire::LogAsk& ask) { node.lender.on_ask(from, ask); }
  void operator()(wire::FoundAsk& ask) { node.founding.on_ask(from, address, ask); }
  void operator()(wire::FoundReply& reply) {
    if (node.claims.on_reply(cluster, reply)) return;
    if (node.dns_discovery && node.dns_discovery->on_reply({from, address, cluster}, reply)) return;
    node.founding.on_reply(from, address, std::move(reply));
  }
  void operator()(wire::HashAsk& ask) {
    const raft::Core& core = node.consensus.core();
    // The last point is the sender's applied index.
    if (core.leader() == from && !ask.points.empty())
      node.stall.heard_leader(
          node.env.clock.now(),
          LOCKSTEP_BUG(stall_measured_by_commit) ? core.commit() : ask.points.back().index,
          node.applier.applied());
    node.comparison.on_ask(from, ask);
  }
  void operator()(wire::HashReply& reply) { node.comparison.on_reply(from, reply); }
  void operator()(wire::Piece& piece) { node.consensus.freight().on_piece(from, std::move(piece)); }
  void operator()(wire::PieceReply& reply) { node.consensus.freight().on_reply(from, reply); }
  void operator()(wire::LogReply&) {}  // Legal: late, for a repair that is over.
};

// Joining and decoding it takes long enough to be missed. Entries keep their order, on the lane
// that they go to next.
void Node::State::receive_long(wire::Track track, FreightReceiver::Portion portion,
                               std::function<void()> unpacked) {
  if (!portion.is_last) {
    CHECK(track == wire::Track::entries);  // Its lane keeps their order.
    auto work = [portion = std::move(portion)]() mutable { join(std::move(portion)); };
    return env.lanes.run({env::LaneKind::log, 0}, std::move(work), [] {});
  }
  auto decoded = std::make_shared<Result<wire::Frame>>();
  auto work = [decoded, newest = options.versions.max, portion = std::move(portion)]() mutable {
    *decoded = wire::decode_frame(join(std::move(portion)), newest);
  };
  auto done = life.guard([this, decoded, unpacked = std::move(unpacked)] {
    // No honest node packs a piece into pieces.
    const bool odd = *decoded && std::holds_alternative<wire::Piece>((*decoded)->body);
    if (!odd) receive(std::move(*decoded));
    unpacked();
  });
  if (track == wire::Track::requests) return compute_pool.run(std::move(work), std::move(done));
  env.lanes.run({env::LaneKind::log, 0}, std::move(work), std::move(done));
}

bool Node::State::receive(Result<wire::Frame> decoded) {
  if (failed) return false;
  // The node may have reported ready since the last message, and this one may remove it.
  if (readiness.caught_up()) joiner.caught_up();
  auto frame = doorkeeper.admit(
      std::move(decoded),
      {options.self, consensus.identity().cluster(), consensus.identity().other_ids(),
       consensus.core().membership(), consensus.since(), consensus.identity().had_no_id(),
       [this](const wire::Frame& each) { return consensus.identity().is_repair_request(each); },
       options.versions});
  if (!frame) {
    if (doorkeeper.claim()) claims.heed(*doorkeeper.claim(), founding.is_listening());
    return false;
  }
  const bool same = consensus.identity().is_own(frame->cluster);
  frame->from == options.self ? heed_namesake(*frame) : heed(*frame, same);
  return same && !frame->cluster.is_nil();
}

// From a node with this one's id, maybe itself.
void Node::State::heed_namesake(wire::Frame& frame) {
  if (const auto* ask = std::get_if<wire::FoundAsk>(&frame.body)) {
    founding.on_own_ask(*ask);
    if (dns_discovery) dns_discovery->on_own_request(*ask);
  }
  if (frame.reply_to == options.raft_addr) return;
  if (auto* reply = std::get_if<wire::JoinReply>(&frame.body))
    joiner.on_reply({frame.from, frame.reply_to, frame.cluster}, *reply);
  const auto* ask = std::get_if<wire::JoinAsk>(&frame.body);
  // Another cluster may give its nodes the same names: that is no copy, and its data is its own.
  const bool tells = !frame.cluster.is_nil() && !consensus.identity().cluster().is_nil();
  if (tells && !consensus.identity().is_own(frame.cluster) &&
      frame.cluster != consensus.identity().recovered_from()) {
    if (ask != nullptr) membership.on_join_ask(frame.cluster, *ask);
    return;
  }
  doorkeeper.turn_away_copy(frame, options.raft_addr);
  if (ask != nullptr && !out_of_service()) membership.answer_copy(*ask);
}

// `same`: its sender is of this node's cluster.
void Node::State::heed(wire::Frame& frame, bool same) {
  // Of strangers, too, that ask to be let in; but nobody of another cluster takes a member's place,
  // nor does one that holds nothing.
  const auto* member = consensus.core().membership().find(frame.from);
  const bool former = same && member != nullptr && !LOCKSTEP_BUG(former_member_believed) &&
                      consensus.core().membership().has_replaced(frame.from, frame.since);
  if (former) {
    // A node that restarts before it has stored its new admission must discover the cluster again
    // before it can ask to join. A node that was never a member gets this reply too.
    if (const auto* ask = std::get_if<wire::FoundAsk>(&frame.body))
      return founding.on_ask(frame.from, frame.reply_to, *ask);
    // Nor is it known by its address: who is asked for the place goes by the address in the ask.
    if (!std::holds_alternative<wire::JoinAsk>(frame.body)) {
      LOCKSTEP_DEFENCE(member_former_ignored);
      return doorkeeper.turn_away_former(frame, *member);
    }
    return FrameVisitor{*this, frame.from, frame.reply_to,
                        frame.cluster}(std::get<wire::JoinAsk>(frame.body));
  }
  if (!same && consensus.identity().is_repair_request(frame))
    consensus.identity().note_repair_request(frame.from);
  const bool noted = same || member == nullptr;
  if (noted && !consensus.note_sender(frame.from, frame.reply_to, frame.cluster)) {
    doorkeeper.turn_away_copy(frame, consensus.address_of(frame.from));
    // Who asks is told why.
    if (!std::holds_alternative<wire::JoinAsk>(frame.body)) return;
  }
  if (doorkeeper.is_for_successor()) return;
  if (same) consensus.commit_reported(frame.from, frame.commit);
  std::visit(FrameVisitor{*this, frame.from, frame.reply_to, frame.cluster}, frame.body);
}

}  // namespace lockstep::node
