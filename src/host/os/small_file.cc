#include "host/os/small_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

namespace lockstep::host {

Result<std::string> read_small_file(const std::string& path, std::size_t bytes_max) {
  // To open a pipe would wait for its writer, and to read it, for ever.
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
  if (fd < 0)
    return fail(errno == ENOENT || errno == ENOTDIR ? Errc::not_found : Errc::io,
                path + " cannot be opened: " + std::strerror(errno));
  struct stat about{};
  if (::fstat(fd, &about) != 0 || !S_ISREG(about.st_mode)) {
    ::close(fd);
    return fail(Errc::io, path + " is not a regular file");
  }
  std::string text;
  std::array<char, 4096> chunk{};
  ssize_t size = 0;
  while ((size = ::read(fd, chunk.data(), chunk.size())) > 0 && text.size() <= bytes_max)
    text.append(chunk.data(), static_cast<std::size_t>(size));
  const int error = errno;
  ::close(fd);
  if (size < 0) return fail(Errc::io, path + " cannot be read: " + std::strerror(error));
  if (text.size() > bytes_max)
    return fail(Errc::invalid, path + " is longer than " + std::to_string(bytes_max) + " bytes");
  return text;
}

}  // namespace lockstep::host
