#include "sim/machine/trace_raft.h"

#include <array>
#include <utility>
#include <variant>

#include "node/node.h"
#include "raft/core.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

// The name of a message, in the terms of the Raft dissertation where it has one, and its fields.
struct MessageText {
  std::string_view name;
  TraceFields fields = {};
};

// The beginning of the SQL and of its parameters, which tell requests apart.
std::string short_request(std::string_view body) {
  constexpr std::size_t kBytes = 40;
  const std::size_t parameters = body.find("\", ");
  if (body.size() <= kBytes || parameters == std::string_view::npos)
    return abbreviate(body, kBytes);
  return abbreviate(body.substr(0, parameters), kBytes / 2) +
         abbreviate(body.substr(parameters), kBytes / 2);
}

struct RaftMessageText {
  MessageText operator()(const raft::VoteAsk& m) const {
    return {m.pre_vote ? "PreVote" : "RequestVote",
            {{"last_index", m.last.index.value}, {"last_term", m.last.term.value}}};
  }
  MessageText operator()(const raft::VoteReply& m) const {
    return {m.pre_vote ? "PreVoteReply" : "RequestVoteReply", {{"granted", m.granted}}};
  }
  MessageText operator()(const raft::Append& m) const {
    return {"AppendEntries",
            {{"prev_index", m.prev.index.value},
             {"prev_term", m.prev.term.value},
             {"entries", m.count},
             {"commit", m.commit.value},
             {"round", m.round}}};
  }
  MessageText operator()(const raft::AppendReply& m) const {
    if (m.success) return {"AppendEntriesReply", {{"match", m.match.value}, {"round", m.round}}};
    return {"AppendEntriesReply",
            {{"rejected", m.rejected.value}, {"hint", m.hint.index.value}, {"round", m.round}}};
  }
  MessageText operator()(const raft::TimeoutNow&) const { return {"TimeoutNow"}; }
  MessageText operator()(const raft::ImageOffer& m) const {
    return {"SnapshotOffer", {{"index", m.at.index.value}}};
  }
};

struct FrameText {
  MessageText operator()(const raft::Message& m) const {
    MessageText text = std::visit(RaftMessageText{}, m.body);
    text.fields.insert(text.fields.begin(), TraceField("term", m.term.value));
    return text;
  }
  MessageText operator()(const wire::Forward& m) const {
    return {"Forward", {{"request", m.id}, {"body", short_request(m.body)}}};
  }
  MessageText operator()(const wire::ForwardReply& m) const {
    if (m.not_leader) return {"ForwardReply", {{"request", m.id}, {"not_leader", true}}};
    return {"ForwardReply", {{"request", m.id}, {"status", m.status}}};
  }
  MessageText operator()(const wire::ForwardDrop& m) const {
    return {"ForwardCancel", {{"request", m.id}}};
  }
  MessageText operator()(const wire::SettleRequest& m) const {
    return {"Settle", {{"request", m.id}}};
  }
  MessageText operator()(const wire::SettleReply& m) const {
    return {"SettleReply", {{"request", m.id}, {"last", m.last.value}}};
  }
  MessageText operator()(const wire::OpenStreams& m) const {
    return {"OpenStreams", {{"term", m.term.value}, {"streams", std::uint64_t{m.streams.size()}}}};
  }
  MessageText operator()(const wire::JoinAsk& m) const {
    return {"Join", {{"voter", m.member.voter}, {"empty", m.fresh}}};
  }
  MessageText operator()(const wire::JoinReply& m) const {
    constexpr std::array kAnswers = {"joined",   "redirect",     "refused",
                                     "admitted", "removed",      "other_cluster",
                                     "left_out", "duplicate_id", "confirm"};
    return {"JoinReply",
            {{"answer", kAnswers.at(static_cast<std::size_t>(m.answer))}, {"reason", m.reason}}};
  }
  MessageText operator()(const wire::ReadAsk& m) const {
    return {"ReadIndex", {{"request", m.id}, {"term", m.term.value}}};
  }
  MessageText operator()(const wire::CommitAsk& m) const {
    return {"AwaitCommit", {{"index", m.index.value}}};
  }
  MessageText operator()(const wire::ReadReply& m) const {
    return {"ReadIndexReply",
            {{"request", m.id}, {"granted", m.granted}, {"index", m.index.value}}};
  }
  MessageText operator()(const wire::ImageAsk& m) const {
    return {"SnapshotFetch", {{"part", m.part}, {"offset", m.offset}, {"bytes", m.bytes}}};
  }
  MessageText operator()(const wire::ImageReply& m) const {
    if (m.kind == wire::ImageReply::Kind::head)
      return {"SnapshotFetchReply", {{"index", m.head.at.index.value}}};
    return {"SnapshotFetchReply", {{"bytes", m.data.size()}, {"reason", m.text}}};
  }
  MessageText operator()(const wire::LogAsk& m) const {
    return {"LogFetch", {{"index", m.first.value}, {"entries", m.count}}};
  }
  MessageText operator()(const wire::LogReply& m) const {
    return {"LogFetchReply", {{"index", m.first.value}, {"entries", m.entries.size()}}};
  }
  MessageText operator()(const wire::Piece& m) const {
    return {"Chunk", {{"offset", m.offset}, {"bytes", m.bytes.size()}, {"remaining", m.rest}}};
  }
  MessageText operator()(const wire::PieceReply& m) const {
    return {"ChunkReply", {{"offset", m.arrived}}};
  }
  MessageText operator()(const wire::ProbeAsk&) const { return {"Probe"}; }
  MessageText operator()(const wire::ProbeReply&) const { return {"ProbeReply"}; }
  MessageText operator()(const wire::FoundAsk&) const { return {"Bootstrap"}; }
  MessageText operator()(const wire::FoundReply&) const { return {"BootstrapReply"}; }
  MessageText operator()(const wire::HashAsk&) const { return {"HashCheck"}; }
  MessageText operator()(const wire::HashReply&) const { return {"HashCheckReply"}; }
};

// With `to` the peer is the receiver; without it, the sender that the frame names.
TraceFields message_fields(TracedMessage message, std::string_view to = {}) {
  const auto frame = wire::decode_frame(message.frame);
  const MessageText text = frame ? std::visit(FrameText{}, frame->body) : MessageText{"Malformed"};
  TraceFields fields{{"name", text.name}};
  if (!to.empty())
    fields.emplace_back("to", to);
  else if (frame)
    fields.emplace_back("from", frame->from.value);
  fields.insert(fields.end(), text.fields.begin(), text.fields.end());
  if (message.id != 0) fields.emplace_back("id", message.id);
  return fields;
}

std::string member_names(const raft::Membership& membership, bool voters) {
  std::string names;
  for (const raft::Member& member : membership.members)
    if (member.voter == voters) names += (names.empty() ? "" : ",") + member.id.value;
  return names;
}

}  // namespace

void trace_send(Trace& trace, std::size_t from, std::size_t to, TracedMessage message) {
  trace.emit(EventKind::message, "send", from, message_fields(message, trace.node_name(to)));
}

void trace_unreachable(Trace& trace, std::size_t from, std::string_view address,
                       TracedMessage message) {
  TraceFields fields = message_fields(message, address);
  fields.emplace_back("cause", "wrong_address");
  trace.emit(EventKind::message, "drop", from, std::move(fields));
}

void trace_receive(Trace& trace, std::size_t to, TracedMessage message) {
  trace.emit(EventKind::message, "receive", to, message_fields(message));
}

void trace_drop(Trace& trace, std::size_t to, TracedMessage message, std::string_view reason) {
  TraceFields fields = message_fields(message);
  fields.emplace_back("cause", reason);
  trace.emit(EventKind::message, "drop", to, std::move(fields));
}

void RaftStateTracer::observe(Trace& trace, std::size_t number, const node::Node& node) {
  constexpr std::array kRoles = {"follower", "pre_candidate", "candidate", "leader"};
  const raft::Core& core = node.core();
  const std::string role = kRoles.at(static_cast<std::size_t>(core.role()));
  const TraceFields election{{"term", core.term().value},
                             {"vote", core.hard_state().vote.value_or(NodeId{}).value},
                             {"leader", core.leader().value_or(NodeId{}).value}};
  const bool new_role = std::exchange(role_, role) != role;
  if (std::exchange(election_, election) != election || new_role)
    trace.emit(EventKind::role, role, number, election);

  TraceFields members{{"voters", member_names(core.membership(), true)},
                      {"learners", member_names(core.membership(), false)}};
  if (std::exchange(members_, members) != members) {
    members.emplace_back("index", core.membership_index().value);
    trace.emit(EventKind::role, "membership", number, std::move(members));
  }

  const TraceFields indexes{{"last", core.last_index().value},
                            {"last_term", core.term_at(core.last_index()).value_or(Term{}).value},
                            {"durable", core.durable_index().value},
                            {"commit", core.commit().value},
                            {"applied", node.applied().value}};
  if (std::exchange(indexes_, indexes) != indexes)
    trace.emit(EventKind::index, "log", number, indexes);
}

}  // namespace lockstep::sim
