#include "wire/attempt.h"

#include <algorithm>
#include <utility>

namespace lockstep::wire {

std::string encode_receipts(std::span<const Receipt> receipts) {
  Encoder out;
  for (const Receipt& receipt : receipts) {
    out.u64(receipt.sender);
    out.u64(receipt.request);
    out.boolean(receipt.result.has_value());
    if (receipt.result) out.string(*receipt.result);
  }
  return out.take();
}

std::vector<Receipt> decode_receipts(std::string_view bytes) {
  std::vector<Receipt> receipts;
  for (Decoder in(bytes); !in.at_end();) {
    Receipt receipt{.sender = in.u64(), .request = in.u64()};
    if (in.boolean()) receipt.result = in.string();
    if (!in.ok()) break;
    receipts.push_back(std::move(receipt));
  }
  return receipts;
}

void append_request_count(std::string& receipts, std::uint32_t requests) {
  Encoder out;
  out.u32(requests);
  receipts += out.view();
}

std::optional<std::uint32_t> request_count_in(std::string_view receipts) {
  Decoder in(receipts.substr(encode_receipts(decode_receipts(receipts)).size()));
  const std::uint32_t requests = in.u32();
  return in.complete() ? std::optional(requests) : std::nullopt;
}

void encode(Encoder& out, const SettleRequest& m) {
  out.u64(m.id);
  out.u64(m.term.value);
}

void encode(Encoder& out, const SettleReply& m) {
  out.u64(m.id);
  out.u64(m.last.value);
}

void encode(Encoder& out, const OpenStreams& m) {
  out.u64(m.term.value);
  out.u64(m.owner);
  out.u64(m.last_step);
  out.u32(static_cast<std::uint32_t>(m.streams.size()));
  for (const std::uint64_t stream : m.streams) out.u64(stream);
}

bool decode(Decoder& in, SettleRequest& m) {
  m.id = in.u64();
  m.term.value = in.u64();
  return in.ok();
}

bool decode(Decoder& in, SettleReply& m) {
  m.id = in.u64();
  m.last.value = in.u64();
  return in.ok();
}

bool decode(Decoder& in, OpenStreams& m) {
  m.term.value = in.u64();
  m.owner = in.u64();
  m.last_step = in.u64();
  const std::size_t count = in.u32();
  if (!in.ok() || count > in.remaining() / sizeof(std::uint64_t)) return false;
  m.streams.resize(count);
  for (std::uint64_t& stream : m.streams) stream = in.u64();
  return in.ok() && std::ranges::is_sorted(m.streams);
}

}  // namespace lockstep::wire
