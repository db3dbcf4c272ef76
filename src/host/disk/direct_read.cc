#include "host/disk/direct_read.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::host {
namespace {

constexpr std::size_t kDirectBlockBytes = 4096;

struct alignas(kDirectBlockBytes) DirectBlock {
  std::array<char, kDirectBlockBytes> bytes;
};

}  // namespace

std::expected<std::size_t, int> read_directly(int descriptor, std::uint64_t offset,
                                              std::span<char> into) {
  const std::size_t skip = offset % kDirectBlockBytes;
  std::vector<DirectBlock> blocks((skip + into.size() + kDirectBlockBytes - 1) / kDirectBlockBytes);
  const std::span buffer(reinterpret_cast<char*>(blocks.data()), blocks.size() * kDirectBlockBytes);
  // Other threads share the descriptor, and the file may have lost its name.
  const std::string path = "/proc/self/fd/" + std::to_string(descriptor);
  const int direct = ::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
  if (direct < 0) return std::unexpected(EINVAL);
  std::size_t got = 0;
  int error = 0;
  while (got < buffer.size() && got % kDirectBlockBytes == 0 && error == 0) {
    const ssize_t count = ::pread(direct, buffer.data() + got, buffer.size() - got,
                                  static_cast<off_t>(offset - skip + got));
    if (count == 0) break;
    if (count > 0) got += static_cast<std::size_t>(count);
    if (count < 0 && errno != EINTR) error = errno;
  }
  ::close(direct);
  if (error != 0) return std::unexpected(error);
  return std::string_view(buffer.data(), got).copy(into.data(), into.size(), std::min(skip, got));
}

}  // namespace lockstep::host
