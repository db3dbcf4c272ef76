// PeerListener: the Raft port. Accepts links of other nodes (host/peer/link.h), within TLS if nodes
// have keys, and hands each whole frame to a callback, as a turn. It never answers on a link, but
// for a refusal; who speaks something else is cut off with one log line (an HTTP request with none:
// that is how a starting node asks what a port is).
//
// Anybody can connect, and say nothing or never finish. So where links or memory run short, those
// go first on which no member of the cluster has spoken yet. With keys, who has none gets no
// further than a handshake, of which so many are under way at most (host/net/handshakes.h).
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "api/request/audit.h"
#include "base/log.h"
#include "base/time.h"
#include "host/os/address.h"
#include "host/peer/link.h"

namespace lockstep::host {

class Loop;
struct NodeKeys;

struct ListenerOptions {
  std::size_t links_max = 1024;  // beyond: another one is closed
  std::uint64_t frame_bytes_max = kFrameBytesMax;
  // Until a member has spoken on a link: a frame is gathered and checked in one turn.
  std::uint64_t strangers_frame_bytes_max = 2u << 20;
  // Of frames that are not complete, on all links; beyond: one is closed. Not less than a frame.
  std::uint64_t unfinished_bytes_max = kFrameBytesMax + (24u << 20);
  Duration greeting_timeout = seconds(5);     // a connection that says nothing is closed
  std::shared_ptr<const NodeKeys> keys = {};  // null: without TLS
  std::size_t handshakes_max = 256;           // under way; beyond: the oldest is given up
  api::Audit* audit = nullptr;  // who is told of those without a key; outlives the listener
};

class PeerListener {
 public:
  // The view is valid during the call. True: a member of this node's cluster has sent it.
  using OnFrame = std::function<bool(std::string_view frame)>;

  // Takes over the socket. `loop` and `log` outlive this object.
  PeerListener(Loop& loop, LogSink& log, Listening socket, ListenerOptions options,
               OnFrame on_frame);
  ~PeerListener();  // stop()
  PeerListener(const PeerListener&) = delete;
  PeerListener& operator=(const PeerListener&) = delete;

  // Closes the port and every link; no callback afterwards. Legal inside the callback.
  void stop();
  [[nodiscard]] std::size_t links() const;

 private:
  class Link;
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace lockstep::host
