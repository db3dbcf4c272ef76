// A temporary file in the data directory, for a copy of a database or a large response. It has no
// name, so a crash leaves nothing behind. All calls block. One thread uses it at a time, except
// that a second one may read what has been appended.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "env/object_store.h"

namespace lockstep::host {

class SpoolFile final : public env::ScratchFile {
 public:
  explicit SpoolFile(std::string directory) : directory_(std::move(directory)) {}
  ~SpoolFile() override { clear(); }
  SpoolFile(const SpoolFile&) = delete;
  SpoolFile& operator=(const SpoolFile&) = delete;

  // Fails with Errc::no_space rather than take the last 256 MiB of the disk, or its last tenth if
  // that is less, because the node needs that space for writes. It also leaves `also_free` bytes.
  Status append(std::string_view bytes, std::uint64_t also_free);
  Status append(std::string_view bytes) override { return append(bytes, 0); }
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t bytes) const override;
  void clear() override;
  [[nodiscard]] std::uint64_t size() const override { return size_; }

 private:
  [[nodiscard]] std::unexpected<Error> failure(std::string_view action) const;

  const std::string directory_;
  int descriptor_ = -1;
  std::atomic<std::uint64_t> size_ = 0;
};

}  // namespace lockstep::host
