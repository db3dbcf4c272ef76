#include "stop_event.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <tuple>
#include <utility>

#include "client/process_id.h"

namespace lockstep::library {

int StopEvent::reset() {
  if (process_ == client::current_process() && reader_.is_current() &&
      (writer_.number() < 0 || writer_.is_current())) {
    if (begun_raises_ == drained_raises_) return reader_.number();
    drained_raises_ = ended_raises_;
    std::array<char, 256> bytes{};
    while (::read(reader_.number(), bytes.data(), bytes.size()) > 0) continue;
    return reader_.number();
  }
  process_ = 0;
  reader_ = {};
  writer_ = {};
  if (!open_socket()) open_pipe();
  reader_number_ = reader_.number();
  writer_number_ = writer_.number() < 0 ? reader_.number() : writer_.number();
  device_ = reader_.id().device;
  inode_ = reader_.id().inode;
  process_ = ::getpid();
  return reader_.number();
}

// The kernel picks an abstract address, which needs no file. Once the socket is connected, no other
// one can send to it.
bool StopEvent::open_socket() {
  client::Descriptor opened(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  sockaddr_un own{};
  own.sun_family = AF_UNIX;
  auto* const address = reinterpret_cast<sockaddr*>(&own);
  socklen_t size = sizeof own;
  if (opened.number() < 0 || ::bind(opened.number(), address, sizeof own.sun_family) != 0 ||
      ::getsockname(opened.number(), address, &size) != 0 ||
      ::connect(opened.number(), address, size) != 0)
    return false;
  reader_ = std::move(opened);
  return true;
}

void StopEvent::open_pipe() {
  std::array ends{-1, -1};
  std::ignore = ::pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK);
  writer_ = client::Descriptor(ends[1]);
  reader_ = client::Descriptor(ends[0]);
  if (reader_.number() < 0 || writer_.number() < 0)
    throw std::system_error(errno, std::generic_category(), "cannot create a socket or a pipe");
}

void StopEvent::raise() {
  const int error = errno;
  // Without the reading end of a pipe, the write would raise SIGPIPE.
  const client::DescriptorId reader{reader_number_, device_, inode_};
  const client::DescriptorId writer{writer_number_, reader.device, reader.inode};
  ++begun_raises_;
  if (process_ == ::getpid() && reader.is_current() && writer.is_current())
    std::ignore = ::write(writer.number, "", 1);
  ++ended_raises_;
  errno = error;
}

}  // namespace lockstep::library
