// WalGather: frames on their way to the write-ahead file, so that those of a transaction take one
// call of the disk instead of two each. Nobody but the writing connection can know of a frame
// before the one that commits has been written (SQLite, "WAL-mode file format"), and with that all
// go out. Apply lane.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::sql {

class WalGather {
 public:
  // Writes to the file. After a failure what was gathered is still here.
  using Write = std::function<Status(std::uint64_t offset, std::string_view bytes)>;

  // A write of SQLite's: the file's header, or the header or the page of a frame, whole.
  Status write(std::uint64_t offset, std::string_view bytes, const Write& out);
  // Afterwards the file is right up to the offset `end`.
  Status flush_up_to(std::uint64_t end, const Write& out);
  // The transaction is over: what is still here was rolled back.
  void end_transaction();

 private:
  Status flush(const Write& out);

  std::uint64_t offset_ = 0;
  std::string bytes_;
  // The header of the last frame has come. SQLite may then write others again, without their pages.
  bool commits_ = false;
};

}  // namespace lockstep::sql
