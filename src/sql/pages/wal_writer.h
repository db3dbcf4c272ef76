// Appends frames to the WAL and publishes them in the wal-index, as a writing SQLite connection
// would (https://sqlite.org/walformat.html). It is the only writer of both. Ordinary connections
// read and checkpoint what it writes. Only the holder of the writer lock may call it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sql/checksum/page_hash.h"
#include "sql/checksum/wal_sum.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {

using PageMap = std::map<std::uint32_t, Page>;

// The offset in the WAL of the page in this frame, counted from 1.
constexpr std::uint64_t page_offset_of(std::uint64_t frame) {
  return kWalHeaderBytes + (frame - 1) * kFrameBytes + kWalFrameHeaderBytes;
}

class WalWriter {
 public:
  // Precondition: a connection has read the database, so that the wal-index is built. `seed`
  // differs per start, and `files` outlives the writer.
  WalWriter(DatabaseFiles& files, std::unique_ptr<env::File> wal, std::uint64_t seed);
  ~WalWriter();
  WalWriter(const WalWriter&) = delete;
  WalWriter& operator=(const WalWriter&) = delete;

  // Makes the next frame the first one, if every frame has been checkpointed, the manifest names
  // none, no reader uses the WAL and no frame is staged. Does not touch the file.
  bool restart();
  // Writes a frame for each page after the staged ones. Readers do not see them yet. If
  // `commit_pages` is not 0, it is the size of the database, the last frame is a commit frame, and
  // publish() must follow. After a failure nothing more is staged; only Errc::no_space is not
  // final.
  Status stage(const PageMap& pages, std::uint32_t commit_pages);
  // Makes the staged frames visible to readers.
  void publish(std::uint32_t commit_pages);
  // Forgets the staged frames. The next ones overwrite them.
  void discard();

  [[nodiscard]] std::uint32_t published() const { return header_.frames; }
  // The page of each staged frame.
  [[nodiscard]] std::span<const std::uint32_t> staged() const { return staged_; }
  // The size of the file, which stays allocated when the WAL restarts.
  [[nodiscard]] std::uint64_t file_bytes() const { return file_bytes_; }

 private:
  // The wal-index header, in the machine's byte order.
  struct IndexHeader {
    std::uint32_t version;
    std::uint32_t unused;
    std::uint32_t change;
    std::uint8_t is_initialized;
    std::uint8_t is_big_endian;
    std::uint16_t page_bytes;
    std::uint32_t frames;
    std::uint32_t pages;
    std::array<std::uint32_t, 2> frame_sum;
    std::array<char, 8> salts;  // As in the WAL.
    std::array<std::uint32_t, 2> own_sum;
  };

  std::uint32_t* region(std::size_t number);
  Status begin_file(std::string& out, WalSum& sum);
  void index(std::uint32_t frame, std::uint32_t page);
  void write_header();

  DatabaseFiles& files_;
  const std::unique_ptr<env::File> wal_;
  Rng salts_;
  LockHolder locks_;
  IndexHeader header_{};
  std::vector<std::uint32_t> staged_;
  WalSum sum_{false};  // After the last staged frame.
  std::uint64_t file_bytes_ = 0;
  std::string buffer_;
};

}  // namespace lockstep::sql
