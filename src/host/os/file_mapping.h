// FileMapping copies pages out of a read-only mapping of a file, which is cheaper than a system
// call for each. Callers verify every copy as they would a pread(), because the kernel can drop a
// page and read it again at any time. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace lockstep::host {

// Whether this thread is running a client's read. Only those reads are scattered enough to gain
// from a mapping; a checkpoint is slower with one.
bool& is_serving_read();

// How much of one file a process with this much memory may map. It is 0 under `ulimit -v`.
std::uint64_t mappable_bytes(std::uint64_t memory_bytes);

class FileMapping {
 public:
  // All handles of a file share one mapping, and so its page tables. Returns null if `bytes_max` is
  // 0. Release the mapping before closing `descriptor`.
  static std::shared_ptr<FileMapping> of(int descriptor, std::uint64_t bytes_max);

  // About the first `bytes_max` bytes are mapped when they are needed. The file may grow and
  // shrink.
  explicit FileMapping(std::uint64_t bytes_max);
  ~FileMapping();
  FileMapping(const FileMapping&) = delete;
  FileMapping& operator=(const FileMapping&) = delete;

  // Returns false if the bytes cannot be mapped or read, or if the file ends before their last
  // memory page. pread() then gives the bytes or the reason.
  [[nodiscard]] bool copy(int descriptor, std::uint64_t offset, std::span<char> into);

 private:
  void* map_window(int descriptor, std::size_t number);

  std::vector<std::atomic<void*>> windows_;  // Null, MAP_FAILED or an address.
};

}  // namespace lockstep::host
