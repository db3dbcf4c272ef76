#include "stop_pipe.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <tuple>

namespace lockstep::library {

int StopPipe::reset() {
  if (process_ == ::getpid() && reader_.is_current() && writer_.is_current()) {
    std::array<char, 256> bytes{};
    while (::read(reader_.number(), bytes.data(), bytes.size()) > 0) continue;
    return reader_.number();
  }
  process_ = 0;
  std::array ends{-1, -1};
  std::ignore = ::pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK);
  writer_ = client::Descriptor(ends[1]);
  reader_ = client::Descriptor(ends[0]);
  if (reader_.number() < 0 || writer_.number() < 0)
    throw std::system_error(errno, std::generic_category(), "cannot create a pipe");
  reader_number_ = reader_.number();
  writer_number_ = writer_.number();
  device_ = writer_.id().device;
  inode_ = writer_.id().inode;
  process_ = ::getpid();
  return reader_.number();
}

void StopPipe::raise() const {
  const int error = errno;
  // Without the reading end, the write would raise SIGPIPE.
  const client::DescriptorId reader{reader_number_, device_, inode_};
  const client::DescriptorId writer{writer_number_, reader.device, reader.inode};
  if (process_ == ::getpid() && reader.is_current() && writer.is_current())
    std::ignore = ::write(writer.number, "", 1);
  errno = error;
}

}  // namespace lockstep::library
