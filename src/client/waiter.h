// Lets the owner of a thread take part in that thread's waits for the network, and follow its
// attempts. The SQLite library calls the program's handlers this way. A thread without a waiter
// blocks in poll().
#pragma once

#include <poll.h>

#include <span>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "client/descriptor.h"

namespace lockstep::client {

class Waiter {
 public:
  // Returns the calling thread's waiter, or null.
  static Waiter* current();
  static void set_current(Waiter* waiter);

  virtual ~Waiter() = default;

  // Works like poll(2). The client holds no lock during this call, so it may throw, or never
  // return. The Stream that has made the call must then be told with abandon().
  virtual int poll(std::span<pollfd> entries, int timeout_ms) = 0;

  // The next waits are for a connection or a response that a healthy node gives at once.
  virtual void note_probe(const HostPort& address) = 0;
  // The next waits are for statements, which may take any time.
  virtual void note_statements() = 0;
  // A Lockstep node has responded, possibly with an error.
  virtual void note_response() = 0;
  // No Lockstep node has responded to an attempt.
  virtual void note_network_error(const std::string& cause) = 0;
  // An attempt to run statements has failed, and another may succeed.
  virtual void note_failed_attempt(const std::string& cause) = 0;

  // The sockets on which the thread is waiting. There are two during a health check.
  std::vector<DescriptorId> sockets;
};

}  // namespace lockstep::client
