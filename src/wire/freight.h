// Frames that are too long to be sent in one go travel in pieces, as freight: between two pieces
// there is room for a heartbeat, a vote, a read. Whoever sends them, and puts them together again,
// is node/transport/freight.h. Pieces and answers may be lost, doubled or late.
#pragma once

#include <cstdint>
#include <string>

#include "base/codec.h"
#include "base/ids.h"

namespace lockstep::wire {

// What does not wait for each other. On each, frames arrive in the order they were given.
enum class Track : std::uint8_t { entries = 0, requests = 1 };

// Of one track to one member.
inline constexpr std::uint64_t kPiecesUnderWayMax = 128;

struct Piece {
  // Names all that is sent on this track until the sender has nothing left, or gives up; each
  // begins anew at offset 0. Of the same run of the sender (the upper half), a greater one is a
  // later one.
  std::uint64_t haul = 0;
  Track track = Track::entries;
  Term term;                 // the sender's, or 0 if this must not count as a heartbeat
  std::uint64_t offset = 0;  // of the first byte in all that the haul carries
  std::uint64_t rest = 0;    // bytes of its frame behind this piece; 0: the frame is complete
  std::string bytes;
};

struct PieceReply {
  std::uint64_t haul = 0;
  Track track = Track::entries;
  Term term;                  // as in Piece
  std::uint64_t arrived = 0;  // everything before this offset
};

void encode(Encoder& out, const Piece& m);
void encode(Encoder& out, const PieceReply& m);
// False unless a well-formed body was read; the caller checks for trailing bytes.
bool decode(Decoder& in, Piece& m);
bool decode(Decoder& in, PieceReply& m);

}  // namespace lockstep::wire
