#include "host/store/spool_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

namespace lockstep::host {

std::unexpected<Error> SpoolFile::failure(std::string_view action) const {
  return fail(Errc::io, fmt::format("cannot {} a temporary file in {}: {}", action, directory_,
                                    std::generic_category().message(errno)));
}

Status SpoolFile::append(std::string_view bytes, std::uint64_t also_free) {
  if (descriptor_ < 0) {
    std::string name = directory_ + "/.backup-XXXXXX";
    descriptor_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (descriptor_ < 0) return failure("create");
    ::unlink(name.c_str());
  }
  if (struct statvfs disk{}; ::fstatvfs(descriptor_, &disk) == 0 && disk.f_blocks > 0) {
    const auto reserve = std::min<std::uint64_t>(256U << 20, disk.f_blocks / 10 * disk.f_frsize);
    if (disk.f_bavail * disk.f_frsize < reserve + also_free + bytes.size())
      return fail(Errc::no_space,
                  fmt::format("{} has no room for a temporary copy of the database after {} MiB; "
                              "free some disk space",
                              directory_, size_ >> 20));
  }
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return failure("write");
    bytes.remove_prefix(static_cast<std::size_t>(count));
    size_ += static_cast<std::uint64_t>(count);
  }
  return {};
}

Result<std::string> SpoolFile::read(std::uint64_t offset, std::size_t bytes) const {
  std::string piece(std::min<std::uint64_t>(bytes, size_ - offset), '\0');
  for (std::size_t done = 0; done < piece.size();) {
    const ssize_t count =
        ::pread(descriptor_, &piece[done], piece.size() - done, static_cast<off_t>(offset + done));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return failure("read");
    done += static_cast<std::size_t>(count);
  }
  return piece;
}

void SpoolFile::clear() {
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
  size_ = 0;
}

}  // namespace lockstep::host
