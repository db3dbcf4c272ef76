#include "wire/freight.h"

#include <utility>

#include "wire/frames.h"
#include "wire/messages_codec.h"

namespace lockstep::wire {
namespace {

bool decode(Decoder& in, Track& track) {
  const std::uint8_t value = in.u8();
  track = static_cast<Track>(value);
  return value <= static_cast<std::uint8_t>(Track::requests);
}

}  // namespace

void encode(Encoder& out, const Piece& m) {
  out.u64(m.haul);
  out.u8(static_cast<std::uint8_t>(m.track));
  out.u64(m.term.value);
  out.u64(m.offset);
  out.u64(m.rest);
  out.string(m.bytes);
}

bool decode(Decoder& in, Piece& m) {
  m.haul = in.u64();
  if (!decode(in, m.track)) return false;
  m.term = {in.u64()};
  m.offset = in.u64();
  m.rest = in.u64();
  m.bytes = in.string();
  return in.ok() && !m.bytes.empty();
}

void encode(Encoder& out, const PieceReply& m) {
  out.u64(m.haul);
  out.u8(static_cast<std::uint8_t>(m.track));
  out.u64(m.term.value);
  out.u64(m.arrived);
}

bool decode(Decoder& in, PieceReply& m) {
  m.haul = in.u64();
  if (!decode(in, m.track)) return false;
  m.term = {in.u64()};
  m.arrived = in.u64();
  return in.ok();
}

// What is long stands at the end of these bodies: the frame is encoded without it, but for the last
// bytes, which say how much of it there is.
std::vector<Blob> encode_frame_in_parts(Frame frame) {
  constexpr std::size_t kOwnPartBytesMin = 16u << 10;
  const auto without_count = [](const Frame& emptied) {
    std::string head = encode_frame(emptied);
    head.resize(head.size() - sizeof(std::uint32_t));
    return head;
  };
  std::vector<Blob> parts;
  const auto add = [&parts](Encoder& out) { parts.emplace_back(std::exchange(out, {}).take()); };
  Encoder out;
  auto* message = std::get_if<raft::Message>(&frame.body);
  auto* append = message ? std::get_if<raft::Append>(&message->body) : nullptr;
  if (auto* of_log = std::get_if<LogReply>(&frame.body); of_log || append) {
    const auto entries = std::exchange(append ? append->entries : of_log->entries, {});
    if (append) append->count = 0;
    out.bytes(without_count(frame));
    out.u32(static_cast<std::uint32_t>(entries.size()));
    for (const raft::Entry& entry : entries) {
      encode_entry_head(out, entry);
      if (entry.payload.size() < kOwnPartBytesMin) {
        out.bytes(entry.payload.view());
        continue;
      }
      add(out);
      parts.push_back(entry.payload);
    }
    if (out.size() > 0) add(out);
    return parts;
  }
  std::string* body = nullptr;
  if (auto* forward = std::get_if<Forward>(&frame.body)) body = &forward->body;
  if (auto* reply = std::get_if<ForwardReply>(&frame.body)) body = &reply->body;
  if (body == nullptr || body->empty()) return {Blob(encode_frame(frame))};
  Blob bytes(std::exchange(*body, {}));
  out.bytes(without_count(frame));
  out.u32(static_cast<std::uint32_t>(bytes.size()));
  add(out);
  parts.push_back(std::move(bytes));
  return parts;
}

}  // namespace lockstep::wire
