// BatchWriter: puts a batch (storage/log/log_format.h) into a file without a copy of it in memory:
// a node that has the entries can write them. A short batch is one write. A long one goes in
// portions, the first of them last, as the header there has the checksum of all.
//
// Log lane.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "env/disk.h"
#include "storage/log/log_format.h"

namespace lockstep::storage {

class BatchWriter {
 public:
  // Arguments as of encode_batch(), but there may be no entries: then there is no batch. They
  // outlive this. `portion_bytes`: whole blocks, at least one.
  BatchWriter(ChainLink before, std::uint64_t salt, const std::vector<raft::Entry>& entries,
              BatchContext context, std::uint64_t portion_bytes);

  // Whole blocks.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  // Writes `lead` (whole blocks, or nothing) at `offset` and the batch behind it. Does not sync.
  // Failures are the file's; any part may have been written.
  Status write(env::File& file, std::uint64_t offset, std::string lead = {});
  // Precondition: there are entries, and write() was called.
  [[nodiscard]] const BatchHeader& header() const;

 private:
  ChainLink before_;
  std::uint64_t salt_;
  const std::vector<raft::Entry>& entries_;
  BatchContext context_;
  std::uint64_t portion_bytes_;
  std::uint64_t bytes_;
  BatchHeader header_;
};

}  // namespace lockstep::storage
