// Ballast: a file that holds some of a small disk's room, to be thrown overboard. When a disk is
// full to the last byte, a checkpoint is what makes room again, for the write-ahead file is used
// anew behind it; but it needs a little itself: page checksums, the manifest, the end of the
// write-ahead file that found no room. Without that it could never begin.
//
// Image lane, and before the first turn.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "env/disk.h"

namespace lockstep::sql {

class Ballast {
 public:
  static constexpr std::string_view kName = "db.sqlite-ballast";

  // `disk` outlives it. One that a former process has left is taken over.
  explicit Ballast(env::Disk& disk) : disk_(disk) {}
  // Takes some on board, if there is none, the disk is so full that it may come to need it, and not
  // yet too full. Where that fails there is none.
  void take();
  // Throws it overboard. False: there is none.
  [[nodiscard]] bool drop();

 private:
  Status write(std::uint64_t bytes);

  env::Disk& disk_;
};

}  // namespace lockstep::sql
