// What goes to other nodes: where it is sent, under which names, and whether in one go or as
// freight.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "node/common/settings.h"
#include "node/consensus/consensus.h"

namespace lockstep::node {
namespace {

// Frames that may be long, and that a node can wait for. (Who asks for an image sees to it
// himself that little is under way.)
struct Load {
  wire::Track track = wire::Track::entries;
  std::uint64_t label = 0;
  std::uint64_t bytes = 0;  // about
};

std::uint64_t bytes_of(const std::vector<raft::Entry>& entries) {
  std::uint64_t bytes = 0;
  for (const raft::Entry& entry : entries) bytes += entry.payload.size();
  return bytes;
}

std::optional<Load> load_of(const wire::FrameBody& body) {
  if (const auto* forward = std::get_if<wire::Forward>(&body))
    return Load{wire::Track::requests, forward->id, forward->body.size()};
  if (const auto* reply = std::get_if<wire::ForwardReply>(&body))
    return Load{wire::Track::requests, reply->id, reply->body.size()};
  if (const auto* reply = std::get_if<wire::LogReply>(&body))
    return Load{wire::Track::requests, reply->first.value, bytes_of(reply->entries)};
  const auto* message = std::get_if<raft::Message>(&body);
  const auto* append = message ? std::get_if<raft::Append>(&message->body) : nullptr;
  if (append == nullptr || append->count == 0) return std::nullopt;
  return Load{.label = append->prev.index.next().value, .bytes = bytes_of(append->entries)};
}

}  // namespace

Freight::Listener Consensus::freight_listener() {
  return {.post = [this](const NodeId& to, wire::FrameBody body) { post(to, std::move(body)); },
          .alive = [this](const NodeId& from, Term term) { alive(from, term); },
          .arrived =
              [this](wire::Track track, FreightReceiver::Portion portion,
                     std::function<void()> unpacked) {
                listener_.frame(track, std::move(portion), std::move(unpacked));
              },
          .term = [this] { return term_for_chunks(); }};
}

// A follower takes any chunk or acknowledgement of its leader, in that leader's term, for a
// heartbeat. A leader that has stepped down or restarted is still in that term, so its followers
// would start no election while they forward long requests to it.
Term Consensus::term_for_chunks() const {
  const bool may_have_led = !core_.leader() && core_.hard_state().vote == self_;
  return may_have_led && !LOCKSTEP_BUG(former_leader_seems_alive) ? Term{} : core_.term();
}

void Consensus::send(raft::Message message) {
  auto* append = std::get_if<raft::Append>(&message.body);
  if (append && append->count > 0) {
    // The core takes for lost what needs longer than a few heartbeats.
    if (freight_.carries(message.to, wire::Track::entries, append->prev.index.next().value)) return;
    auto entries = cache_.get(append->prev.index.next(), append->count);
    if (!entries) return fetch_and_send(std::move(message));
    append->entries = std::move(*entries);
  }
  const NodeId to = message.to;
  post(to, std::move(message));
}

// A follower far behind: its entries are on disk only. The message may be dropped at any point, as
// by a network.
void Consensus::fetch_and_send(raft::Message message) {
  const auto& append = std::get<raft::Append>(message.body);
  const LogIndex first = append.prev.index.next();
  // The log can be compacted while a message is deferred. The follower then needs a snapshot, which
  // the core offers when the follower rejects a later message.
  if (first < core_.first_index() && !LOCKSTEP_BUG(compacted_entries_read)) {
    LOCKSTEP_DEFENCE(raft_compacted_append_dropped);
    return;
  }
  // What is not durable yet is not in the log yet; the follower asks for the rest.
  const LogIndex end = std::min(first + append.count, core_.durable_index().next());
  if (end <= first) return;
  auto& under_way = fetching_[message.to];
  // A long entry is asked for again while it is being read.
  if (under_way.size() >= fetches_max_ || !under_way.insert(first).second) return;
  fetch(first, end, UINT64_MAX, [this, first, message = std::move(message)](auto entries) mutable {
    fetching_[message.to].erase(first);
    // What was read is the leader's log only while it still leads in the term of the message.
    if (core_.role() != raft::Role::leader || core_.term() != message.term) return;
    auto& fetched = std::get<raft::Append>(message.body);
    fetched.count = entries.size();
    fetched.entries = std::move(entries);
    const NodeId to = message.to;
    post(to, std::move(message));
  });
}

void Consensus::fetch(LogIndex first, LogIndex end, std::uint64_t bytes_max,
                      std::function<void(std::vector<raft::Entry>)> done) {
  // The log's worker runs this read before any later compaction or truncation. Its own checks see a
  // mistake only if a whole segment is gone.
  CHECK(first >= core_.first_index());
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [this, first, end, bytes_max] { return log_.read(first, end, bytes_max); },
      life_.guard([this, done = std::move(done)](Result<std::vector<raft::Entry>> entries) {
        if (!entries) return listener_.failed(std::move(entries).error());
        done(std::move(*entries));
      }));
}

wire::ClusterVersion Consensus::cluster_version() const {
  return version_of(LOCKSTEP_BUG(new_format_too_early) ? core_.membership()
                                                       : committed_membership());
}

void Consensus::post(const NodeId& to, wire::FrameBody body) {
  const std::string address = address_of(to);
  // Legal: unknown, for a node that has just been removed.
  if (!address.empty()) post_to(address, to, std::move(body));
}

void Consensus::post_to(const std::string& address, const NodeId& to, wire::FrameBody body) {
  if (address.empty()) return;
  const auto* member = core_.membership().find(to);
  const ClusterId cluster = identity_.id_for(to, body);
  const std::optional<Load> load = load_of(body);
  const auto version = wire::is_handshake(body) ? wire::kFirstVersion : cluster_version();
  wire::Frame frame{.from = self_,
                    .to = to,
                    .body = std::move(body),
                    .reply_to = raft_addr_,
                    .cluster = cluster,
                    .since = since_,
                    .to_since = member == nullptr ? raft::Position{} : member->since,
                    .version = version};
  if (wire::reports_commit(frame.body, version))
    frame.commit = {core_.commit(), core_.term_at(core_.commit()).value_or(Term{})};
  if (load && freight_.takes(to, load->track, load->bytes))
    return freight_.send(to, load->track, wire::encode_frame_in_parts(std::move(frame)),
                         load->label);
  if (!is_strangers(address, to, frame.body))
    return env_.peers.send(address, wire::encode_frame(frame));
  env_.peers.send_to_stranger(address, wire::encode_frame(frame));
}

// Whether anybody could have had this node send there.
bool Consensus::is_strangers(const std::string& address, const NodeId& to,
                             const wire::FrameBody& body) const {
  const bool looks_for_cluster = std::holds_alternative<wire::JoinAsk>(body) ||
                                 (std::holds_alternative<wire::FoundAsk>(body) && to == NodeId{});
  if (looks_for_cluster) return false;
  const auto* member = core_.membership().find(to);
  if (member != nullptr && address == member->address) return false;
  return (member == nullptr && core_.leader() != to) || address != address_of(to);
}

bool Consensus::note_sender(const NodeId& id, const std::string& address, ClusterId cluster) {
  if (!addresses_.note(env_.clock.now(), id, address, core_.membership(), core_.leader()))
    return false;
  identity_.note_sender(id, cluster);
  return true;
}

std::string Consensus::address_of(const NodeId& id) const {
  return addresses_.find(id, core_.membership());
}

}  // namespace lockstep::node
