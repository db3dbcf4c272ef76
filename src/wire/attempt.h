// An attempt is a forwarded request whose outcome its sender can learn from the log
// (node/write/forwarder.h). These frames exist from cluster version 2 on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.h"
#include "base/ids.h"

namespace lockstep::wire {

struct AttemptId {
  std::uint64_t sender = 0;   // The hash of its node ID.
  std::uint64_t request = 0;  // Forward::id.
  Term term = {};             // It can take effect only in this term.
};

// Is stored in the page entry that commits an attempt.
struct Receipt {
  std::uint64_t sender = 0;
  std::uint64_t request = 0;
  std::optional<std::string> result = {};  // Absent if it was too long.
  friend bool operator==(const Receipt&, const Receipt&) = default;
};
inline constexpr std::size_t kReceiptResultBytesMax = std::size_t{64} << 10U;

// For each receipt: u64 sender, u64 request, a bool, and the result as a string if that is true.
std::string encode_receipts(std::span<const Receipt> receipts);
// Returns the receipts before the first malformed one.
std::vector<Receipt> decode_receipts(std::string_view bytes);
// A u32 after the receipts says how many requests the entry commits. It is shorter than a receipt,
// so releases before 0.5.0 ignore it. Their own entries lack it.
void append_request_count(std::string& receipts, std::uint32_t requests);
std::optional<std::uint32_t> request_count_in(std::string_view receipts);

// Asks the leader of `term` about an attempt without a reply. If the leader is still serving it, it
// reports that as usual. Otherwise it never will serve it, and sends a SettleReply.
struct SettleRequest {
  std::uint64_t id = 0;
  Term term = {};
};

struct SettleReply {
  std::uint64_t id = 0;
  LogIndex last = {};  // If the attempt commits, it does so at or before this index.
};

// Tells the leader of `term` which of the sender's streams need it (node/stream/step.h), and that
// the sender is alive. If the leader has aborted some, it sends the list back with only those.
struct OpenStreams {
  Term term = {};
  std::uint64_t owner = 0;                  // Step::owner.
  std::uint64_t last_step = 0;              // The list says nothing about later steps.
  std::vector<std::uint64_t> streams = {};  // In ascending order.
};

void encode(Encoder& out, const SettleRequest& m);
void encode(Encoder& out, const SettleReply& m);
void encode(Encoder& out, const OpenStreams& m);
// These return false unless a well-formed body was read.
bool decode(Decoder& in, SettleRequest& m);
bool decode(Decoder& in, SettleReply& m);
bool decode(Decoder& in, OpenStreams& m);

}  // namespace lockstep::wire
