// Frames: what nodes send to each other, whole datagrams. Every frame names cluster, sender and
// receiver, so that an address that now belongs to another node, or to a node of another cluster,
// is noticed (node/transport/doorkeeper.h): the frame is dropped, never misread.
//
// Format 8 (cluster version 1): u8 format, u8 type, u64 and u64 of the cluster, string from, string
// to, string reply_to, u64 index and u64 term since when the sender is a member, the same of the
// receiver, then the body of the type. No checksum: TCP links add their own (host/peer/link.h); the
// simulator's network delivers whole frames or none.
//
// The first byte is the cluster version plus 7 (wire/cluster_version.h). Formats up to 7 are those
// of release 0.1.0 and earlier, and are refused. Later formats keep this header, so that a node can
// name the sender of a frame that it cannot read. Format 9 (cluster version 2) adds the frames of
// wire/attempt.h, and a u8 ForwardKind before the body of a Forward. Format 10 (cluster version 3)
// adds CommitAsk, the term of a ReadAsk, and Frame::commit before the body of a ForwardReply or
// ReadReply. Format 11 (cluster version 4) has the layout of format 10.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/login.h"
#include "base/result.h"
#include "base/time.h"
#include "raft/membership.h"
#include "raft/messages.h"
#include "wire/attempt.h"
#include "wire/bulk.h"
#include "wire/cluster_version.h"
#include "wire/command.h"
#include "wire/comparison.h"
#include "wire/forward.h"
#include "wire/freight.h"

namespace lockstep::wire {

// "Make me this member", or "am I still a member?" Sent to any node; only one that leads, and has
// proven it after the ask came, decides (node/membership/membership.h).
struct JoinAsk {
  std::uint64_t id = 0;  // drawn anew in each life of the sender; pairs the reply
  raft::Member member;   // what it wants to be
  // The sender holds nothing: no log, no vote. If it is known as a voter it has lost its disk, and
  // with it what it had promised.
  bool fresh = false;
  // The sender takes itself for a member: if it is none any more, it wants to be told so, and is
  // not let in.
  bool as_member = false;
  VersionRange versions = {};  // that the sender supports
  // What the receiver wanted to hear again (JoinReply::echo); 0: it has not said yet.
  std::uint64_t echo = 0;
  // As whom it joins; said only with an echo, and not at all if the user is "".
  Login login = {};
};

struct JoinReply {
  std::uint64_t id = 0;
  // joined: it is the member it asked to be. redirect: the receiver does not lead. refused: see
  // `reason`. admitted: a fresh node may take the log now. removed: it is no member. foreign: it
  // belongs to another cluster than the receiver (see the frame's). left_out: to the one that the
  // receiver's went on from without it. taken: the receiver has its id. confirm: the ask would
  // change who belongs to the cluster, and may be of long ago: whoever wants that still asks again,
  // with `echo`.
  enum class Answer : std::uint8_t {
    joined,
    redirect,
    refused,
    admitted,
    removed,
    foreign,
    left_out,
    taken,
    confirm
  } answer = Answer::refused;
  std::string leader_address;  // redirect: ask there; may be empty if no leader is known
  std::string reason;          // refused, foreign, left_out, taken: for people
  // admitted: a committed entry; the node must not vote before its log holds it.
  raft::Position fence{};
  // admitted: since when it is a member (raft::Member::since).
  raft::Position since{};
  std::uint64_t echo = 0;  // confirm: never 0, and good for one ask
};

// "Who are you?" Answered by every node; keeps each node's HTTP address known to the others.
struct ProbeAsk {
  std::uint64_t id = 0;
};

// What a node tells the others for the choice among preferred leaders (node/preference/). It is
// part of a ProbeReply from cluster version 3 on: u8, u32, u64, u8 and u32, in this order.
struct PreferenceReport {
  enum class Health : std::uint8_t { not_ready, not_applying, stopping, healthy };
  Health health = Health::not_ready;
  std::uint32_t healthy_ms = 0;  // For how long the sender has been healthy without a break.
  // The newest pause that the sender knows.
  std::uint64_t pause_serial = 0;
  std::uint8_t pause_level = 0;
  std::uint32_t pause_age_ms = 0;
};

struct ProbeReply {
  std::uint64_t id = 0;
  std::string api_addr;  // "http://host:port"
  std::string version;
  VersionRange versions = {};  // that the sender supports
  Room room = {};              // that the sender's disk has for an entry
  PreferenceReport preference = {};
};

// "Up to which index must I have applied for a linearizable read?" (ReadIndex asked by a follower,
// section 6.4 of the dissertation: the ask travels, the read stays local.) May be asked again.
struct ReadAsk {
  std::uint64_t id = 0;
  Term term{};  // raft::Core::term_for_reads(); 0 below kLatencyVersion
};

struct ReadReply {
  std::uint64_t id = 0;
  bool granted = false;  // false: the receiver does not lead (any more)
  LogIndex index;
};

// "A read here waits for this index: tell me as soon as it is committed." The leader answers with
// an append. If either is lost, the next heartbeat tells.
struct CommitAsk {
  LogIndex index;
};

// "Which cluster would you found?" Asked by nodes that are to form one together
// (-bootstrap-expect); answered by every node (node/membership/founding.h).
struct FoundAsk {
  std::uint64_t id = 0;
};

struct FoundReply {
  std::uint64_t id = 0;
  // ready: holds nothing, and would found a cluster of `founders` (empty: does not know all yet).
  // founded: durably holds nothing but the founding of `founders`, and has promised nothing since.
  // member: of a cluster that may have begun; `founders` are its members. joining: holds nothing,
  // and founds nothing.
  enum class Stage : std::uint8_t { ready, founded, member, joining } stage = Stage::joining;
  raft::Membership founders;
  // Drawn by the sender in this life. The founders' nonces together name their cluster.
  std::uint64_t nonce = 0;
  VersionRange versions = {};  // that the sender supports
};

using FrameBody =
    std::variant<raft::Message, Forward, ForwardReply, JoinAsk, JoinReply, ProbeAsk, ProbeReply,
                 ReadAsk, ReadReply, ImageAsk, ImageReply, LogAsk, LogReply, FoundAsk, FoundReply,
                 HashAsk, HashReply, Piece, PieceReply, ForwardDrop, SettleRequest, SettleReply,
                 OpenStreams, CommitAsk>;

struct Frame {
  NodeId from;
  NodeId to;  // empty: whoever listens at the address (questions of join, probe and founding only)
  FrameBody body;
  // The sender's Raft address, for the answer: a node that is being let in does not know the
  // members' addresses yet.
  std::string reply_to{};
  // The sender's; nil while it belongs to none.
  ClusterId cluster{};
  // Since when the sender is a member, as it was told (raft::Member::since).
  raft::Position since{};
  // The same of the receiver, as the sender's log has it: who was let in before that is not meant.
  raft::Position to_since{};
  // The cluster version whose format the frame has, at most kReleaseVersions.max.
  ClusterVersion version = kFirstVersion;
  // The sender's newest committed entry if reports_commit(), and otherwise {0, 0}.
  raft::Position commit{};
};

// Whether the frame carries Frame::commit. A read often follows these replies, and would otherwise
// wait for a heartbeat to learn of the commit.
bool reports_commit(const FrameBody& body, ClusterVersion version);

// Whether this is a request or reply of joining or bootstrapping. These are always sent in the
// format of the first version, because sender and receiver do not share a cluster version yet.
bool is_handshake(const FrameBody& body);

std::string encode_frame(const Frame& frame);
// The same bytes in parts, of which the long ones are the frame's own and not copied: entries of an
// Append, the body of a Forward or its reply.
std::vector<Blob> encode_frame_in_parts(Frame frame);
// Errc::corrupt unless `bytes` is exactly one well-formed frame, with ids and addresses that may be
// such (raft::is_name()). For a raft::Message from/to are set from the frame. Errc::invalid: its
// format is of release 0.1.0 or earlier, or of a cluster version above `newest`.
Result<Frame> decode_frame(std::string_view bytes, ClusterVersion newest = kReleaseVersions.max);
// Likewise; an entry that is nearly all of the frame shares its bytes.
Result<Frame> decode_frame(const Blob& bytes, ClusterVersion newest = kReleaseVersions.max);

}  // namespace lockstep::wire
