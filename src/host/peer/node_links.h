// NodeLinks: where the other nodes come in, and how this one goes out to them: the Raft port and
// the links to others, with the keys of both. Strand thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "api/http/process_facts.h"
#include "api/request/audit.h"
#include "host/config/flags.h"
#include "host/config/node_keys.h"
#include "host/peer/peer_listener.h"
#include "host/peer/tcp_peers.h"

namespace lockstep::host {

class NodeLinks {
 public:
  struct Options {
    std::size_t links_max = 1024;  // that others may open
    std::uint64_t seed = 0;
    api::Audit* audit = nullptr;  // see ListenerOptions
  };
  // Blocks. An Error names the file or the address. `loop` and `log` outlive it; the log takes
  // lines from any thread.
  static Result<std::unique_ptr<NodeLinks>> open(Loop& loop, LogSink& log, const Config& config,
                                                 Options options, PeerListener::OnFrame on_frame);

  [[nodiscard]] TcpPeers& peers() { return *peers_; }
  // The real one, if port 0 was asked for.
  [[nodiscard]] std::uint16_t port() const { return port_; }
  // To be looked at again from time to time; none if the links are plain.
  [[nodiscard]] std::vector<std::shared_ptr<Credentials>> credentials() const;
  struct Counts {
    std::uint64_t incoming = 0;
    std::uint64_t frames_dropped = 0;
  };
  [[nodiscard]] Counts counts() const;
  // Fills in the same.
  void describe(api::ProcessFacts& facts) const;
  // What GET /status says of them as rqlite's "mux", as JSON. `address`: that others are told.
  [[nodiscard]] std::string status(const std::string& address) const;

  // Nobody comes in any more; then nothing goes out, either.
  void stop_listening() { listener_->stop(); }
  void stop() { peers_->stop(); }

 private:
  NodeLinks() = default;

  std::shared_ptr<const NodeKeys> keys_;  // null: plain
  std::unique_ptr<PeerListener> listener_;
  std::unique_ptr<TcpPeers> peers_;
  std::uint16_t port_ = 0;
};

}  // namespace lockstep::host
