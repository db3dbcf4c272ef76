// A temporary file of the executor. It stays in memory while it is small, and otherwise spills to a
// nameless file in the data directory. What is spilled is checksummed, because it may end up in a
// log entry. Blocks of zeros take no disk space. One worker only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "env/disk.h"
#include "sql/checksum/page_hash.h"
#include "sql/vfs/read_ahead.h"

namespace lockstep::sql {

class DatabaseFiles;

// Failures: Errc::no_space, after which the write has happened in memory; Errc::io, which is final.
class ScratchFile final : public env::File {
 public:
  // Holds at most `memory_blocks` blocks of one page each in memory. `files` outlives it.
  ScratchFile(DatabaseFiles& files, std::size_t memory_blocks)
      : files_(files), memory_blocks_(memory_blocks) {}
  ~ScratchFile() override;
  ScratchFile(const ScratchFile&) = delete;
  ScratchFile& operator=(const ScratchFile&) = delete;

  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override;
  Status write(std::uint64_t offset, std::string_view bytes) override;
  Status sync() override { return {}; }
  Status truncate(std::uint64_t size) override;
  Result<std::uint64_t> size() override { return size_; }
  void discard(std::uint64_t offset, std::uint64_t bytes) override;

  // Whether the block, counted from 0, has been written.
  [[nodiscard]] bool has(std::uint64_t block) const;
  // The first written block at or after `block`.
  [[nodiscard]] std::optional<std::uint64_t> next_written(std::uint64_t block) const;
  // The number of written blocks.
  [[nodiscard]] std::uint64_t blocks() const { return blocks_; }

 private:
  [[nodiscard]] bool is_on_disk(std::uint64_t block) const;
  Status read_spilled_block(std::uint64_t block, char* into);
  Status read_from_disk(std::uint64_t first, std::span<char> into);
  Status spill();
  void set_sum(std::uint64_t block, std::uint32_t sum);

  DatabaseFiles& files_;
  const std::size_t memory_blocks_;
  std::uint64_t size_ = 0;
  std::uint64_t blocks_ = 0;
  std::map<std::uint64_t, Page> memory_;  // Takes precedence over the disk.
  std::unique_ptr<env::File> file_;
  ReadAhead ahead_;                  // Buffers reads of file_. Each spill empties it.
  std::vector<std::uint32_t> sums_;  // Of spilled blocks, by block.
  std::uint64_t disk_bytes_ = 0;
  std::uint64_t counted_bytes_ = 0;  // The part of them that TempSpace knows of.
};

}  // namespace lockstep::sql
