// The descriptor that sqlite3_interrupt() makes readable. It is a datagram socket that is
// connected to itself, so a connection holds only one descriptor. An eventfd could not be told from
// one of the program's own that has taken its number. Where a sandbox forbids Unix sockets, it is a
// pipe.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>

#include "client/descriptor.h"

namespace lockstep::library {

class StopEvent {
 public:
  // Returns a descriptor that is not readable yet. It makes a new one at the first call, after
  // fork(), and if the program has closed the old one. Throws std::system_error if that fails.
  int reset();
  // Any thread may call this at any time, and so may a signal handler.
  void raise();

 private:
  bool open_socket();
  void open_pipe();

  client::Descriptor reader_;
  client::Descriptor writer_;  // Only a pipe has one.
  // These are copies for raise(). A mix of old and new values fails its check of the descriptors.
  std::atomic<pid_t> process_ = 0;
  std::atomic<int> reader_number_ = -1;
  std::atomic<int> writer_number_ = -1;
  std::atomic<dev_t> device_ = 0;
  std::atomic<ino_t> inode_ = 0;
  // reset() reads from the descriptor unless all calls of raise() had ended before its last read.
  std::atomic<std::uint64_t> begun_raises_ = 0;
  std::atomic<std::uint64_t> ended_raises_ = 0;
  std::uint64_t drained_raises_ = 0;
};

}  // namespace lockstep::library
