#include "node/transport/freight_receiver.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/no_memory.h"

namespace lockstep::node {
namespace {

// Begun by the same life of the sender before `other` was.
bool is_older(std::uint64_t haul, std::uint64_t other) {
  return haul >> 32 == other >> 32 && haul < other;
}

}  // namespace

std::vector<FreightReceiver::Portion> FreightReceiver::take(wire::Piece piece) {
  std::vector<Portion> complete;
  if (is_older(piece.haul, haul_)) return complete;
  if (piece.haul != haul_) {
    haul_ = piece.haul;
    arrived_ = 0;
    refuses_ = false;
    forget_frame();
    early_.clear();
    early_bytes_ = 0;
  }
  if (refuses_ || piece.offset < arrived_) return complete;
  if (piece.offset > arrived_) {
    const bool fits =
        piece.bytes.size() <= options_.piece_bytes && early_.size() < wire::kPiecesUnderWayMax;
    const std::uint64_t offset = piece.offset;
    const std::uint64_t bytes = piece.bytes.size();
    if (fits && early_.emplace(offset, std::move(piece)).second) early_bytes_ += bytes;
    return complete;
  }
  load(std::move(piece), complete);
  while (!early_.empty() && early_.begin()->first <= arrived_) {
    auto next = early_.extract(early_.begin());
    early_bytes_ -= next.mapped().bytes.size();
    if (next.key() == arrived_) load(std::move(next.mapped()), complete);
  }
  return complete;
}

void FreightReceiver::load(wire::Piece piece, std::vector<Portion>& complete) {
  const std::uint64_t here = held_bytes_ + piece.bytes.size();
  const bool is_too_long =
      here > options_.frame_bytes_max || piece.rest > options_.frame_bytes_max - here;
  if (refuses_ || is_too_long || (held_bytes_ > 0 && here + piece.rest != held_.frame_bytes)) {
    refuses_ = true;
    return forget_frame();
  }
  arrived_ += piece.bytes.size();
  held_bytes_ = here;
  // Short ones are put together: each would take more memory than it counts for.
  std::vector<std::string>& pieces = held_.pieces;
  if (!pieces.empty() && pieces.back().size() + piece.bytes.size() <= options_.piece_bytes)
    pieces.back() += piece.bytes;
  else
    pieces.push_back(std::move(piece.bytes));
  held_.frame_bytes = here + piece.rest;
  held_.is_last = piece.rest == 0;
  const bool is_portion = options_.portion_pieces > 0 && pieces.size() >= options_.portion_pieces;
  if (!held_.is_last && (!is_portion || here < held_.frame_bytes / 4)) return;
  if (!held_.front) held_.front = std::make_shared<Front>();
  complete.push_back(
      std::exchange(held_, {.front = held_.front, .pieces = {}, .frame_bytes = held_.frame_bytes}));
  if (piece.rest == 0) forget_frame();
}

void FreightReceiver::forget_frame() {
  held_ = {};
  held_bytes_ = 0;
}

Blob join(FreightReceiver::Portion portion) {
  std::string& all = portion.front->joined;
  std::vector<std::string>& waiting = portion.front->waiting;
  std::ranges::move(portion.pieces, std::back_inserter(waiting));
  const auto reserve = [&] { all.reserve(portion.frame_bytes); };
  // A size that the sender has only announced must not be able to end the process.
  if (portion.is_last)
    reserve();
  else if (!if_there_is_memory(reserve))
    return {};
  for (const std::string& piece : std::exchange(waiting, {})) all += piece;
  return portion.is_last ? Blob(std::move(all)) : Blob();
}

}  // namespace lockstep::node
