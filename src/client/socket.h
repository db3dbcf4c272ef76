// A connection to a node, as programs outside of it make one, and the one way in which they wait.
// What waits here ends when its time is over or when the user wants no more of it.
#pragma once

#include <functional>

#include "base/host_port.h"
#include "base/result.h"
#include "base/time.h"
#include "client/descriptor.h"

namespace lockstep::client {

// For how long, and until what, to wait.
struct Patience {
  Duration silence{};  // without a byte from the other side; 0: for ever
  int stop = -1;       // a descriptor that is readable once nobody wants the answer any more
  // It is asked whenever `silence` has passed. If it returns true, the wait starts again.
  std::function<bool()> waits_longer = {};
  // An HTTP exchange goes on for this long after `stop`. With `closes_at_stop`, it first closes the
  // sending half of its socket, upon which a node ends the statement and responds.
  Duration after_stop{};
  bool closes_at_stop = false;
};

// Owns a connected, non-blocking TCP socket.
class Socket {
 public:
  explicit Socket(int descriptor) : descriptor_(descriptor) {}

  [[nodiscard]] int descriptor() const { return descriptor_.number(); }
  // False once the host program has closed the descriptor.
  [[nodiscard]] bool is_current() const { return descriptor_.is_current(); }
  // Works like wait_for(). Errc::io: the host program has closed the descriptor meanwhile.
  [[nodiscard]] Result<short> wait(short events, const Patience& patience) const;

 private:
  Descriptor descriptor_;
};

// Tries each address of the name, IPv4 first, as servers bind names. Errc::refused: nobody is
// there, the time was over or `stop` came; nothing was sent, in any case.
Result<Socket> connect_to(const HostPort& address, const Patience& patience);

// Waits for `events` (of poll(2)) of the descriptor and returns those that came. Errc::timeout: the
// time is over; Errc::refused: `stop` came first.
Result<short> wait_for(int descriptor, short events, const Patience& patience);

// Without waiting; -1 never is.
bool is_readable(int descriptor);

}  // namespace lockstep::client
