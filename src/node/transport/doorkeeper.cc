#include "node/transport/doorkeeper.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/common/settings.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kSayAgainAfter{"peer_warning_interval", seconds(60)};
constexpr Tunable<std::size_t> kSaidMax{"peer_warning_subjects", 32};
// A node that has only moved is ignored for 3 s (node/transport/addresses.cc).
constexpr Duration kDuplicateAfter = seconds(5);
constexpr Duration kDuplicateSilence = seconds(10);

// The cluster version that an Append would put into the log, if it is above `supported`.
std::optional<wire::ClusterVersion> raise_beyond(const wire::FrameBody& body,
                                                 wire::VersionRange supported) {
  const auto* message = std::get_if<raft::Message>(&body);
  const auto* append = message != nullptr ? std::get_if<raft::Append>(&message->body) : nullptr;
  if (append == nullptr) return std::nullopt;
  for (const raft::Entry& entry : append->entries) {
    if (entry.kind != raft::EntryKind::config) continue;
    const auto membership = raft::decode_membership(entry.payload.view());
    if (membership && version_of(*membership) > supported.max) return version_of(*membership);
  }
  return std::nullopt;
}

// Only a new node's questions may come without knowing whom they reach.
bool is_open_question(const wire::FrameBody& body) {
  return std::holds_alternative<wire::JoinAsk>(body) ||
         std::holds_alternative<wire::ProbeAsk>(body) ||
         std::holds_alternative<wire::FoundAsk>(body);
}

std::string sender_of(const wire::Frame& frame) {
  return "node " + frame.from.value + " at " + frame.reply_to;
}

}  // namespace

std::optional<wire::Frame> Doorkeeper::admit(Result<wire::Frame> decoded, const Self& self) {
  claim_.reset();
  is_for_successor_ = false;
  if (!decoded) {
    ++counts_.malformed;
    if (decoded.error().code == Errc::invalid) {
      say(decoded.error().text, "ignoring peer messages: " + decoded.error().text);
    } else {
      say("malformed", "dropped a malformed peer message: " + decoded.error().text);
    }
    return std::nullopt;
  }
  wire::Frame& frame = *decoded;
  const bool for_whoever_listens = frame.to.value.empty();
  if (for_whoever_listens ? !is_open_question(frame.body) : frame.to != self.id) {
    ++counts_.misdirected;
    say("to " + frame.to.value,
        sender_of(frame) + " sent a message for node " + frame.to.value + " to this node, " +
            self.id.value +
            "; the message was dropped. The sender has an outdated address for that node");
    return std::nullopt;
  }
  if (frame.from == self.id || wire::is_handshake(frame.body)) return std::move(*decoded);
  if (self.is_mending(frame)) return std::move(*decoded);
  if (is_own(frame, self)) {
    // The binary was replaced after this node had confirmed the new version. The entries behind the
    // raise may have formats that it cannot read, so its log must end before it.
    if (const auto version = raise_beyond(frame.body, self.versions)) {
      ++counts_.malformed;
      say("raise", "ignoring log entries from " + sender_of(frame) +
                       ": they raise the cluster version to " + std::to_string(*version) +
                       ", but this binary supports only " + describe(self.versions) +
                       ". Upgrade this node");
      return std::nullopt;
    }
    const bool means_this = raft::at_least_as_up_to_date(self.since, frame.to_since);
    if (means_this || LOCKSTEP_BUG(former_member_believed)) return std::move(*decoded);
    ++counts_.misdirected;
    say("since", sender_of(frame) + " sent a message for a newer member with node ID " +
                     self.id.value +
                     ", which joined after this node was removed; the message was dropped");
    is_for_successor_ = true;
    return std::move(*decoded);
  }
  ++counts_.foreign;
  // Who holds nothing is called before it knows what it is called for.
  if (!frame.cluster.is_nil() && std::holds_alternative<raft::Message>(frame.body))
    claim_ = {.cluster = frame.cluster, .from = frame.from, .address = frame.reply_to};
  const std::string theirs =
      frame.cluster.is_nil() ? "no cluster" : "cluster " + to_string(frame.cluster);
  if (!self.cluster.is_nil())
    say("from " + frame.from.value + to_string(frame.cluster),
        "cluster ID mismatch: " + sender_of(frame) + " belongs to " + theirs +
            ", but this node belongs to cluster " + to_string(self.cluster) +
            "; its messages are ignored");
  return std::nullopt;
}

void Doorkeeper::turn_away_copy(const wire::Frame& frame, const std::string& kept) {
  ++counts_.copies;
  const TimePoint now = env_.clock.now();
  if (!duplicate_ || now - duplicate_->last >= kDuplicateSilence)
    duplicate_ = {
        .id = frame.from, .ignored = frame.reply_to, .kept = kept, .first = now, .last = now};
  if (duplicate_->id == frame.from && duplicate_->ignored == frame.reply_to) duplicate_->last = now;
  say("copy of " + frame.from.value + frame.reply_to,
      "ignoring messages from " + sender_of(frame) + " because node " + frame.from.value +
          " is active at " + kept +
          ": either it has just moved, or two nodes have the same node ID (was a data directory "
          "copied?)");
}

std::string Doorkeeper::identity_warning() const {
  if (!duplicate_ || env_.clock.now() - duplicate_->last >= kDuplicateSilence) return "";
  if (duplicate_->last - duplicate_->first < kDuplicateAfter &&
      !LOCKSTEP_BUG(moved_node_taken_for_copy))
    return "";
  return fmt::format(
      "two processes claim to be node {}: the one at {} is the member now, and the one at {} is "
      "ignored. One probably runs on a copy of the other's disk. Stop the copy now, because it "
      "takes the real node's place whenever that node is down",
      duplicate_->id.value, duplicate_->kept, duplicate_->ignored);
}

void Doorkeeper::turn_away_former(const wire::Frame& frame, const raft::Member& now) {
  ++counts_.former;
  say("former " + frame.from.value + frame.reply_to,
      "ignoring messages from " + sender_of(frame) +
          ": it was removed, and its node ID now belongs to the node at " + now.address +
          (frame.reply_to == now.address ? ". No action is needed if that node has just rejoined"
                                         : ". Stop the old node"));
}

void Doorkeeper::turn_away_lie(const NodeId& from, const std::string& address) {
  ++counts_.disbelieved;
  say("disbelieved " + from.value,
      "node " + from.value + " at " + address +
          " sent an invalid Raft message (inconsistent log, second leader in a term, or "
          "implausible term); the message was ignored");
}

bool Doorkeeper::is_own(const wire::Frame& frame, const Self& self) const {
  if (LOCKSTEP_BUG(foreign_frames_believed)) return true;
  if (frame.cluster == self.cluster) return true;
  for (const ClusterId other : self.other_names)
    if (!other.is_nil() && frame.cluster == other) return true;
  // Clusters that were founded without a name get one by their log; until a node has read it, or
  // while the other one has not, its members are known by their ids.
  const bool in_between = self.cluster.is_nil() || (frame.cluster.is_nil() && self.was_nameless);
  return in_between && self.members.find(frame.from) != nullptr &&
         (self.cluster.is_nil() || std::holds_alternative<raft::Message>(frame.body));
}

void Doorkeeper::say(const std::string& about, const std::string& text) {
  const TimePoint now = env_.clock.now();
  const auto said = said_.find(about);
  if (said != said_.end() && now - said->second < kSayAgainAfter()) return;
  if (said == said_.end() && said_.size() >= kSaidMax()) {
    std::erase_if(said_, [&](const auto& each) { return now - each.second >= kSayAgainAfter(); });
    if (said_.size() >= kSaidMax()) return;
  }
  said_[about] = now;
  env_.log.write(LogLevel::warning, "peers", text);
}

}  // namespace lockstep::node
