// FreightReceiver: makes frames again of the pieces that one member sends on one track
// (wire/freight.h). They may come in any order, twice, or not at all.
//
// It holds what has arrived of one frame, and a window of pieces that came early; what a piece says
// is still to come takes no memory, and no addresses before a quarter of the frame is here.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/blob.h"
#include "wire/freight.h"

namespace lockstep::node {

class FreightReceiver {
 public:
  // What join() has made of the portions so far.
  struct Front {
    std::string joined;
    std::vector<std::string> waiting;  // for the memory of the whole frame
  };
  // Pieces of a frame, as they came: to be joined where nobody waits for that. The portions of one
  // frame in their order, and one at a time.
  struct Portion {
    std::shared_ptr<Front> front;
    std::vector<std::string> pieces;
    std::uint64_t frame_bytes = 0;  // as its sender says
    bool is_last = false;
  };
  struct Options {
    std::uint64_t piece_bytes = 0;
    std::uint64_t frame_bytes_max = 0;
    // So many pieces are given out while more are to come, and the next ones get their memory. 0:
    // each frame is one portion.
    std::size_t portion_pieces = 0;
  };
  explicit FreightReceiver(Options options) : options_(options) {}

  // The portions that this piece completes.
  std::vector<Portion> take(wire::Piece piece);
  // Of the haul of the last piece: everything before this offset is here.
  [[nodiscard]] std::uint64_t arrived() const { return arrived_; }
  [[nodiscard]] std::uint64_t haul() const { return haul_; }
  // Of frames that are not complete.
  [[nodiscard]] std::uint64_t held_bytes() const { return held_bytes_ + early_bytes_; }

 private:
  void load(wire::Piece piece, std::vector<Portion>& complete);
  void forget_frame();

  const Options options_;
  std::uint64_t haul_ = 0;
  std::uint64_t arrived_ = 0;
  bool refuses_ = false;  // a frame of this haul is too long, or of two lengths
  Portion held_;          // of one that is not complete
  std::uint64_t held_bytes_ = 0;
  std::map<std::uint64_t, wire::Piece> early_;
  std::uint64_t early_bytes_ = 0;
};

// Any lane. The whole frame if it is the last portion, else nothing.
Blob join(FreightReceiver::Portion portion);

}  // namespace lockstep::node
