// TcpPeers: env::Peers over TCP, plain or within TLS. One outgoing connection per address, opened
// when there is something to send and kept; a broken one is opened again with a back-off that stays
// below half a second, so that a node that comes back is heard at once.
//
// Loss: frames to an address whose queue is full are dropped (Raft sends again); so are frames that
// waited too long for a connection, since stale ones help nobody; so is what was in flight when a
// connection broke. A frame is never sent twice.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/log.h"
#include "base/rng.h"
#include "base/time.h"
#include "env/peers.h"

namespace lockstep::host {

class Loop;
struct NodeKeys;

struct PeersOptions {
  std::uint64_t queue_bytes_max = 64u << 20;  // per address; a single larger frame still fits
  // For all addresses together. What is long gets half of it, so that heartbeats find room.
  std::uint64_t queued_bytes_max = 288u << 20;
  std::size_t addresses_max = 256;  // beyond: strangers' go, then idle ones, or the frame
  Duration backoff_min = milliseconds(5);
  Duration backoff_max = milliseconds(500);
  Duration connect_timeout = seconds(2);
  // Sent but unacknowledged data for this long breaks the connection (TCP_USER_TIMEOUT).
  Duration silence_max = seconds(2);
  Duration stale_after = seconds(1);
  std::uint64_t seed = 0;                     // back-off jitter
  std::shared_ptr<const NodeKeys> keys = {};  // null: without TLS
  // A link that the other side has refused is believed in again when it has lasted for so long.
  Duration trial = seconds(1);
};

class TcpPeers final : public env::Peers {
 public:
  // `loop` and `log` outlive this object.
  TcpPeers(Loop& loop, LogSink& log, PeersOptions options);
  ~TcpPeers() override;  // stop()

  void send(const std::string& address, std::string frame) override;
  void send_to_stranger(const std::string& address, std::string frame) override;
  [[nodiscard]] std::string connection_error(const std::string& address) const override;

  // Returns the id of the member with this Raft address, or "" if there is none.
  using MemberAt = std::function<std::string(const std::string& address)>;
  // Lets messages name the node at an address. `member_at` is called on the event loop until
  // stop().
  void name_members(MemberAt member_at);

  // Closes all connections; send() does nothing afterwards.
  void stop();

  // Frames dropped so far, for the status page.
  [[nodiscard]] std::uint64_t dropped() const;
  // Connections opened so far to replace a broken one to the same address.
  [[nodiscard]] std::uint64_t reconnects() const;

 private:
  class Link;
  struct Shared;
  // Null: there is no room for another.
  Link* link_to(const std::string& address, bool of_member);
  bool make_room(bool for_member);

  std::shared_ptr<Shared> shared_;
  std::map<std::string, std::shared_ptr<Link>> links_;
};

}  // namespace lockstep::host
