// Encoding of frames (format in frames.h). The decoder is total and strict: what it accepts, it
// would encode to the very same bytes. Bodies, in the order of their structs' fields:
//   1 raft::Message (messages_codec.h)   2 Forward  3 ForwardReply (wire/forward.h)
//   4 JoinAsk   5 JoinReply
//   6 ProbeAsk   7 ProbeReply   8 ReadAsk   9 ReadReply
//   10 ImageAsk  11 ImageReply  12 LogAsk  13 LogReply (wire/bulk.h)
//   14 FoundAsk  15 FoundReply
//   16 HashAsk  17 HashReply (wire/comparison.h)
//   18 Piece  19 PieceReply (wire/freight.h)
//   20 ForwardDrop (wire/forward.h)
//   21 SettleRequest  22 SettleReply  23 OpenStreams (wire/attempt.h)
//   24 CommitAsk
#include "wire/frames.h"

#include "base/check.h"
#include "base/codec.h"
#include "wire/messages_codec.h"

namespace lockstep::wire {
namespace {

constexpr std::uint8_t kLastUnversionedFormat = 7;  // release 0.1.0

enum class Type : std::uint8_t {
  raft = 1,
  forward = 2,
  forward_reply = 3,
  join_ask = 4,
  join_reply = 5,
  probe_ask = 6,
  probe_reply = 7,
  read_ask = 8,
  read_reply = 9,
  image_ask = 10,
  image_reply = 11,
  log_ask = 12,
  log_reply = 13,
  found_ask = 14,
  found_reply = 15,
  hash_ask = 16,
  hash_reply = 17,
  piece = 18,
  piece_reply = 19,
  forward_drop = 20,
  settle_request = 21,
  settle_reply = 22,
  open_streams = 23,
  commit_ask = 24,
};

Type type_of(const FrameBody& body) {
  return static_cast<Type>(body.index() + 1);
}
static_assert(std::variant_size_v<FrameBody> == static_cast<std::size_t>(Type::commit_ask));

bool has_commit(Type type, ClusterVersion version) {
  return version >= kLatencyVersion && (type == Type::forward_reply || type == Type::read_reply);
}

ClusterVersion version_needed_by(const FrameBody& body) {
  if (type_of(body) > Type::open_streams) return kLatencyVersion;
  const auto* const forward = std::get_if<Forward>(&body);
  const bool is_new = type_of(body) > Type::forward_drop ||
                      (forward != nullptr && forward->kind != ForwardKind::once);
  return is_new ? kAttemptsVersion : kFirstVersion;
}

void encode_range(Encoder& out, VersionRange range) {
  out.u32(range.min);
  out.u32(range.max);
}

VersionRange decode_range(Decoder& in) {
  return {.min = in.u32(), .max = in.u32()};
}

struct BodyEncoder {
  Encoder& out;
  ClusterVersion version;

  void operator()(const raft::Message& m) { encode_message(out, m); }
  void operator()(const Forward& m) {
    if (version >= kAttemptsVersion) out.u8(static_cast<std::uint8_t>(m.kind));
    encode(out, m);
  }
  void operator()(const ForwardReply& m) { encode(out, m); }
  void operator()(const JoinAsk& m) {
    out.u64(m.id);
    out.string(m.member.id.value);
    out.string(m.member.address);
    out.boolean(m.member.voter);
    out.string(m.member.api_addr);
    raft::encode(out, m.member.since);
    out.boolean(m.fresh);
    out.boolean(m.as_member);
    encode_range(out, m.versions);
    out.u64(m.echo);
    if (m.login.user.empty()) return;
    out.string(m.login.user);
    out.string(m.login.password);
  }
  void operator()(const JoinReply& m) {
    out.u64(m.id);
    out.u8(static_cast<std::uint8_t>(m.answer));
    out.string(m.leader_address);
    out.string(m.reason);
    raft::encode(out, m.fence);
    raft::encode(out, m.since);
    out.u64(m.echo);
  }
  void operator()(const ProbeAsk& m) { out.u64(m.id); }
  void operator()(const ProbeReply& m) {
    out.u64(m.id);
    out.string(m.api_addr);
    out.string(m.version);
    encode_range(out, m.versions);
    out.u32(m.room.pages_max);
    out.u32(m.room.writes_max);
    if (version < kLatencyVersion) return;
    out.u8(static_cast<std::uint8_t>(m.preference.health));
    out.u32(m.preference.healthy_ms);
    out.u64(m.preference.pause_serial);
    out.u8(m.preference.pause_level);
    out.u32(m.preference.pause_age_ms);
  }
  void operator()(const ReadAsk& m) {
    out.u64(m.id);
    if (version >= kLatencyVersion) out.u64(m.term.value);
  }
  void operator()(const ReadReply& m) {
    out.u64(m.id);
    out.boolean(m.granted);
    out.u64(m.index.value);
  }
  void operator()(const ImageAsk& m) { encode(out, m); }
  void operator()(const ImageReply& m) { encode(out, m); }
  void operator()(const LogAsk& m) { encode(out, m); }
  void operator()(const LogReply& m) { encode(out, m); }
  void operator()(const FoundAsk& m) { out.u64(m.id); }
  void operator()(const FoundReply& m) {
    out.u64(m.id);
    out.u8(static_cast<std::uint8_t>(m.stage));
    out.string(raft::encode(m.founders));
    out.u64(m.nonce);
    encode_range(out, m.versions);
  }
  void operator()(const HashAsk& m) { encode(out, m); }
  void operator()(const HashReply& m) { encode(out, m); }
  void operator()(const Piece& m) { encode(out, m); }
  void operator()(const PieceReply& m) { encode(out, m); }
  void operator()(const ForwardDrop& m) { encode(out, m); }
  void operator()(const SettleRequest& m) { encode(out, m); }
  void operator()(const SettleReply& m) { encode(out, m); }
  void operator()(const OpenStreams& m) { encode(out, m); }
  void operator()(const CommitAsk& m) { out.u64(m.index.value); }
};

bool decode(Decoder& in, JoinAsk& m) {
  m.id = in.u64();
  m.member.id.value = in.string();
  m.member.address = in.string();
  m.member.voter = in.boolean();
  m.member.api_addr = in.string();
  m.member.since = raft::decode_position(in);
  m.fresh = in.boolean();
  m.as_member = in.boolean();
  m.versions = decode_range(in);
  m.echo = in.u64();
  if (in.ok() && !in.complete()) {
    const std::string_view user = in.string();
    const std::string_view password = in.string();
    // A zero byte would end the password for crypt(3), whatever follows.
    if (user.empty() || !are_names(user, password) || password.contains('\0')) return false;
    m.login = {std::string(user), std::string(password)};
  }
  return in.ok() && !m.member.id.value.empty() &&
         are_names(m.member.id.value, m.member.address, m.member.api_addr);
}

bool decode(Decoder& in, JoinReply& m) {
  m.id = in.u64();
  const auto answer = in.u8();
  if (answer > static_cast<std::uint8_t>(JoinReply::Answer::confirm)) return false;
  m.answer = static_cast<JoinReply::Answer>(answer);
  m.leader_address = in.string();
  m.reason = in.string();
  m.fence = raft::decode_position(in);
  m.since = raft::decode_position(in);
  m.echo = in.u64();
  return in.ok() && are_names(m.leader_address) && m.reason.size() <= kTextBytesMax;
}

bool decode(Decoder& in, ProbeAsk& m) {
  m.id = in.u64();
  return in.ok();
}

bool decode(Decoder& in, ProbeReply& m, ClusterVersion version) {
  m.id = in.u64();
  m.api_addr = in.string();
  m.version = in.string();
  m.versions = decode_range(in);
  m.room.pages_max = in.u32();
  m.room.writes_max = in.u32();
  if (version >= kLatencyVersion)
    m.preference = {.health = static_cast<PreferenceReport::Health>(in.u8()),
                    .healthy_ms = in.u32(),
                    .pause_serial = in.u64(),
                    .pause_level = in.u8(),
                    .pause_age_ms = in.u32()};
  return in.ok() && are_names(m.api_addr, m.version) &&
         m.preference.health <= PreferenceReport::Health::healthy;
}

bool decode(Decoder& in, ReadAsk& m, ClusterVersion version) {
  m.id = in.u64();
  if (version >= kLatencyVersion) m.term.value = in.u64();
  return in.ok();
}

bool decode(Decoder& in, CommitAsk& m) {
  m.index.value = in.u64();
  return in.ok();
}

bool decode(Decoder& in, ReadReply& m) {
  m.id = in.u64();
  m.granted = in.boolean();
  m.index.value = in.u64();
  return in.ok();
}

bool decode(Decoder& in, FoundAsk& m) {
  m.id = in.u64();
  return in.ok();
}

bool decode(Decoder& in, FoundReply& m) {
  m.id = in.u64();
  const auto stage = in.u8();
  if (stage > static_cast<std::uint8_t>(FoundReply::Stage::joining)) return false;
  m.stage = static_cast<FoundReply::Stage>(stage);
  const std::string_view encoded = in.string();
  m.nonce = in.u64();
  m.versions = decode_range(in);
  if (!in.ok() || encoded.size() > raft::kMembershipBytesMax) return false;
  auto founders = raft::decode_membership(encoded);
  if (!founders) return false;
  m.founders = std::move(*founders);
  return true;
}

bool decode_raft(Decoder& in, Frame& frame) {
  auto& message = frame.body.emplace<raft::Message>();
  message.from = frame.from;
  message.to = frame.to;
  return decode_message(in, message);
}

bool decode_forward(Decoder& in, Frame& frame) {
  auto& forward = frame.body.emplace<Forward>();
  if (frame.version >= kAttemptsVersion) forward.kind = static_cast<ForwardKind>(in.u8());
  return forward.kind <= ForwardKind::to_owner && decode(in, forward);
}

bool decode_body(Decoder& in, Type type, Frame& frame) {
  switch (type) {
    case Type::raft:
      return decode_raft(in, frame);
    case Type::forward:
      return decode_forward(in, frame);
    case Type::forward_reply:
      return decode(in, frame.body.emplace<ForwardReply>());
    case Type::join_ask:
      return decode(in, frame.body.emplace<JoinAsk>());
    case Type::join_reply:
      return decode(in, frame.body.emplace<JoinReply>());
    case Type::probe_ask:
      return decode(in, frame.body.emplace<ProbeAsk>());
    case Type::probe_reply:
      return decode(in, frame.body.emplace<ProbeReply>(), frame.version);
    case Type::read_ask:
      return decode(in, frame.body.emplace<ReadAsk>(), frame.version);
    case Type::read_reply:
      return decode(in, frame.body.emplace<ReadReply>());
    case Type::image_ask:
      return decode(in, frame.body.emplace<ImageAsk>());
    case Type::image_reply:
      return decode(in, frame.body.emplace<ImageReply>());
    case Type::log_ask:
      return decode(in, frame.body.emplace<LogAsk>());
    case Type::log_reply:
      return decode(in, frame.body.emplace<LogReply>());
    case Type::found_ask:
      return decode(in, frame.body.emplace<FoundAsk>());
    case Type::found_reply:
      return decode(in, frame.body.emplace<FoundReply>());
    case Type::hash_ask:
      return decode(in, frame.body.emplace<HashAsk>());
    case Type::hash_reply:
      return decode(in, frame.body.emplace<HashReply>());
    case Type::piece:
      return decode(in, frame.body.emplace<Piece>());
    case Type::piece_reply:
      return decode(in, frame.body.emplace<PieceReply>());
    case Type::forward_drop:
      return decode(in, frame.body.emplace<ForwardDrop>());
    case Type::settle_request:
      return decode(in, frame.body.emplace<SettleRequest>());
    case Type::settle_reply:
      return decode(in, frame.body.emplace<SettleReply>());
    case Type::open_streams:
      return decode(in, frame.body.emplace<OpenStreams>());
    case Type::commit_ask:
      return decode(in, frame.body.emplace<CommitAsk>());
  }
  return false;
}

// Consensus and forwarded requests are for one node by name; only who does not know a name yet may
// leave the receiver open.
bool needs_receiver(Type type) {
  switch (type) {
    case Type::join_ask:
    case Type::join_reply:
    case Type::probe_ask:
    case Type::probe_reply:
    case Type::found_ask:
      return false;
    default:
      return true;
  }
}

std::unexpected<Error> unreadable(const std::string& sender, std::uint8_t format) {
  if (format <= kLastUnversionedFormat)
    return fail(Errc::invalid, sender + " runs Lockstep 0.1.0 or earlier (peer protocol version " +
                                   std::to_string(format) +
                                   "), which cannot communicate with this release: stop all nodes "
                                   "of that release and upgrade them");
  return fail(Errc::invalid, sender + " uses cluster version " +
                                 std::to_string(format - kLastUnversionedFormat) +
                                 ", which this binary does not support: upgrade this node");
}

Result<Frame> frame_from(Decoder in, ClusterVersion newest) {
  const auto format = in.u8();
  const auto type = static_cast<Type>(in.u8());
  Frame frame;
  frame.cluster.high = in.u64();
  frame.cluster.low = in.u64();
  const std::string_view from = in.string();
  const std::string_view to = in.string();
  const std::string_view reply_to = in.string();
  frame.since = raft::decode_position(in);
  frame.to_since = raft::decode_position(in);
  if (format <= kLastUnversionedFormat || format > kLastUnversionedFormat + newest) {
    const bool is_named = format >= kLastUnversionedFormat && in.ok() && are_names(from, reply_to);
    return unreadable(
        is_named ? "node " + std::string(from) + " at " + std::string(reply_to) : "a peer", format);
  }
  frame.version = format - kLastUnversionedFormat;
  if (!in.ok()) return fail(Errc::corrupt, "frame: bad header");
  // Looked at before anything is copied.
  if (!are_names(from, to, reply_to))
    return fail(Errc::corrupt, "frame: node ID or address too long");
  frame.from.value = from;
  frame.to.value = to;
  frame.reply_to = reply_to;
  if (frame.from.value.empty()) return fail(Errc::corrupt, "frame: no sender");
  if (frame.to.value.empty() && needs_receiver(type)) {
    return fail(Errc::corrupt, "frame: no receiver");
  }
  if (has_commit(type, frame.version)) frame.commit = raft::decode_position(in);
  if (!decode_body(in, type, frame) || frame.version < version_needed_by(frame.body))
    return fail(Errc::corrupt, "frame: bad body");
  if (!in.complete()) return fail(Errc::corrupt, "frame: trailing bytes");
  return frame;
}

}  // namespace

bool is_handshake(const FrameBody& body) {
  const Type type = type_of(body);
  return type == Type::join_ask || type == Type::join_reply || type == Type::found_ask ||
         type == Type::found_reply;
}

bool reports_commit(const FrameBody& body, ClusterVersion version) {
  return has_commit(type_of(body), version);
}

std::string encode_frame(const Frame& frame) {
  CHECK(frame.version >= version_needed_by(frame.body) && frame.version <= kReleaseVersions.max);
  constexpr std::size_t kUsualBytes = 200;
  Encoder out;
  out.reserve(kUsualBytes);
  out.u8(static_cast<std::uint8_t>(kLastUnversionedFormat + frame.version));
  out.u8(static_cast<std::uint8_t>(type_of(frame.body)));
  out.u64(frame.cluster.high);
  out.u64(frame.cluster.low);
  out.string(frame.from.value);
  out.string(frame.to.value);
  out.string(frame.reply_to);
  raft::encode(out, frame.since);
  raft::encode(out, frame.to_since);
  if (reports_commit(frame.body, frame.version)) raft::encode(out, frame.commit);
  std::visit(BodyEncoder{out, frame.version}, frame.body);
  return out.take();
}

Result<Frame> decode_frame(std::string_view bytes, ClusterVersion newest) {
  return frame_from(Decoder(bytes), newest);
}

Result<Frame> decode_frame(const Blob& bytes, ClusterVersion newest) {
  return frame_from(Decoder(bytes), newest);
}

}  // namespace lockstep::wire
