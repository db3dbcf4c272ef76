// The byte format of a TCP link between two nodes, plain or within TLS. One direction only: the
// node that connected writes, the other reads; answers travel on the link the other way round. All
// that the other one ever writes is no_common_tls().
//
// Format (version 2), little-endian:
//   preamble, once    offset 0, 8 bytes: "LOCKSTEP"; offset 8, u32: version = 2
//   then per frame    offset 0, u32: length of the frame's bytes
//                     offset 4, u32: low half of hash64(bytes)
//                     offset 8, u32: low half of hash64 of these two
//                     offset 12, length bytes
// A length above the limit, a wrong checksum or preamble ends the link: nothing after it can be
// trusted. The header has a checksum of its own because a wrong length would otherwise be waited
// for, while the frames behind it, heartbeats among them, are taken for a part of this one.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::host {

inline constexpr std::uint32_t kLinkVersion = 2;
inline constexpr std::size_t kLinkPreambleBytes = 12;
inline constexpr std::size_t kLinkHeaderBytes = 12;
// An entry that is sent for the repair of a log, alone; whatever else is long travels in pieces
// (node/transport/freight.h).
inline constexpr std::uint64_t kFrameBytesMax = 136u << 20;

std::array<char, kLinkPreambleBytes> link_preamble();
// Precondition: frame.size() < 4 GiB.
std::array<char, kLinkHeaderBytes> link_header(std::string_view frame);
// Of a frame of so many bytes with this checksum.
std::array<char, kLinkHeaderBytes> link_header(std::uint32_t length, std::uint32_t checksum);

// Cuts a stream of bytes into frames. Memory grows with the bytes that arrived, never with the
// length a peer claims.
class LinkReader {
 public:
  explicit LinkReader(std::uint64_t frame_bytes_max = kFrameBytesMax)
      : frame_bytes_max_(frame_bytes_max) {}

  // Takes the next bytes of the stream and calls `on_frame` for each frame they complete; the view
  // is valid during the call only. `on_frame` returning false ends the call. Errc::corrupt: the
  // stream is broken (final).
  Status feed(std::string_view bytes, const std::function<bool(std::string_view)>& on_frame);

  // From the next frame on; legal inside `on_frame`.
  void limit_frames(std::uint64_t bytes_max) { frame_bytes_max_ = bytes_max; }

  // The preamble was right.
  [[nodiscard]] bool greeted() const { return greeted_; }
  // Of a frame that is not complete.
  [[nodiscard]] std::uint64_t held_bytes() const { return held_.size(); }

 private:
  Status eat(std::string_view& bytes, const std::function<bool(std::string_view)>& on_frame,
             bool& more);

  std::uint64_t frame_bytes_max_;
  bool greeted_ = false;
  std::string held_;  // the incomplete rest of what came so far
};

// True if the bytes begin like an HTTP request: somebody took the Raft port for the HTTP port.
bool looks_like_http(std::string_view bytes);
// True if they begin like TLS: a record of type handshake (RFC 8446, 5.1).
bool looks_like_tls(std::string_view bytes);

// What is answered to a node that speaks TLS where there is none, or none where there is: an alert
// of TLS (RFC 8446, 6), "protocol_version", which the one side takes for what it is, while the
// other sees a byte where it expects none.
std::string_view no_common_tls();

}  // namespace lockstep::host
