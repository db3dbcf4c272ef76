// ProxyLink: one connection of a node to another's Raft port, taken apart into its frames
// (host/peer/link.h), each of which is sent on when it is due. What is no such link (a node asks a
// port whether it speaks HTTP) passes as it is. All on the thread of the MessageProxy; nothing
// waits.
#pragma once

#include <netinet/in.h>
#include <poll.h>

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "chaos/util/deadline.h"
#include "host/peer/link.h"

namespace lockstep::chaos {

class ProxyLink {
 public:
  // Bytes by the time when they are due.
  using Queue = std::multimap<Deadline, std::string>;
  // What is due then waits for release().
  static constexpr Deadline kHeld = Deadline::max();
  // Puts into the queue what is to become of a frame; nothing: it is lost.
  using Treat = std::function<void(std::string_view frame, Queue& queue)>;

  // Takes over `near`, the node's connection, and connects to `far` with packets of this mark.
  ProxyLink(int near, const sockaddr_in& far, std::uint32_t mark, Treat treat);
  ~ProxyLink();
  ProxyLink(const ProxyLink&) = delete;
  ProxyLink& operator=(const ProxyLink&) = delete;

  // What it waits for: two entries.
  void add_to(std::vector<pollfd>& waits) const;
  // When it has something to do though nothing comes; Deadline::max(): never.
  [[nodiscard]] Deadline next() const;
  // Does what can be done now. False: the connection is over.
  bool turn();
  // What is held is due now. False: nothing was.
  bool release();

 private:
  bool take_near();
  bool take_far();
  void take_apart(std::string_view bytes);

  enum class Kind { unknown, frames, other };
  const int near_;
  const int far_;
  const Treat treat_;
  Kind kind_ = Kind::unknown;
  host::LinkReader reader_;
  std::string begin_;  // until the kind is known
  Queue queue_;
  std::string out_;       // due
  std::string answer_;    // the other way
  bool is_last_ = false;  // the node says nothing more
};

}  // namespace lockstep::chaos
