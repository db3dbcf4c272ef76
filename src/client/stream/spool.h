// The rows of one result. Beyond a few MiB they go to a nameless file in $TMPDIR, so that a result
// of any size needs little memory, and a reader that is slow holds nothing on the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/result.h"
#include "client/descriptor.h"
#include "client/stream/value.h"

namespace lockstep::client {

class Spool {
 public:
  // All rows must be added before the first is read. Errc::invalid: the row is empty, or differs in
  // width from the earlier ones. Errc::no_space: the file cannot be written.
  Status add(const Row& row);
  // This is add(), but it takes the buffers of a large row, and leaves `row` empty then.
  Status take(Row& row);
  // Reads the next row, and returns false after the last. Errc::io: the file cannot be read.
  Result<bool> next(Row& row);

  [[nodiscard]] std::size_t width() const { return width_; }  // It is 0 without rows.
  [[nodiscard]] std::uint64_t digest() const { return digest_.value(); }

 private:
  struct File {
    ~File();
    Descriptor descriptor;
    // This mapping keeps the inode in use if the program closes the descriptor. Otherwise the
    // program's next file could get both the same descriptor and the same inode.
    void* pin = nullptr;
    std::vector<std::size_t> block_sizes;  // A block holds whole rows.
    std::size_t blocks_read = 0;
    std::size_t bytes_read = 0;
  };

  Status admit(const Row& row);
  void append(const Row& row);
  Status write_block();
  Status read_block();

  std::unique_ptr<File> file_;
  std::string tail_;   // The rows after those of the file.
  Row large_row_;      // It follows those of `tail_`, unless it is empty.
  std::string block_;  // The rows that are being read.
  std::size_t position_ = 0;
  std::size_t width_ = 0;
  RunningHash digest_;
};

}  // namespace lockstep::client
