#include "host/peer/node_links.h"

#include <utility>

#include "api/json/json_response.h"
#include "api/text/go_time.h"
#include "base/duration.h"
#include "base/rng.h"
#include "host/config/flag_error.h"
#include "host/os/address.h"

namespace lockstep::host {

Result<std::unique_ptr<NodeLinks>> NodeLinks::open(Loop& loop, LogSink& log, const Config& config,
                                                   Options options,
                                                   PeerListener::OnFrame on_frame) {
  std::unique_ptr<NodeLinks> links(new NodeLinks);
  auto keys = open_node_keys(config, log);
  TRY_ASSIGN(links->keys_, config.node_cert.empty() ? naming_flag("-cluster-secret-file", keys)
                                                    : naming_tls_flag("-node", keys));
  TRY_ASSIGN(const HostPort address, parse_host_port(config.raft_addr));
  TRY_ASSIGN(const Listening socket, naming_flag("-raft-addr", listen_on(address)));
  links->port_ = socket.port;
  links->listener_ = std::make_unique<PeerListener>(
      loop, log, socket,
      ListenerOptions{.links_max = options.links_max, .keys = links->keys_, .audit = options.audit},
      std::move(on_frame));
  PeersOptions peers;
  peers.seed = Rng(options.seed).derive("peers").next();
  peers.connect_timeout = config.cluster_connect_timeout;
  peers.keys = links->keys_;
  links->peers_ = std::make_unique<TcpPeers>(loop, log, std::move(peers));
  return links;
}

std::vector<std::shared_ptr<Credentials>> NodeLinks::credentials() const {
  if (!keys_) return {};
  return {keys_->incoming, keys_->outgoing};
}

NodeLinks::Counts NodeLinks::counts() const {
  return {.incoming = listener_->links(), .frames_dropped = peers_->dropped()};
}

void NodeLinks::describe(api::ProcessFacts& facts) const {
  facts.peer_links = listener_->links();
  facts.frames_dropped = peers_->dropped();
  facts.peer_reconnects = peers_->reconnects();
  if (keys_)
    if (const auto expires = keys_->incoming->state().expires)
      facts.certificates.emplace_back("node", *expires);
}

std::string NodeLinks::status(const std::string& address) const {
  std::string json = "{";
  const auto text = [&](std::string_view name, const std::string& value) {
    if (json.size() > 1) json += ',';
    append_json_string(json, name);
    json += ':';
    append_json_string(json, value);
  };
  text("addr", address);
  if (keys_) {
    const Credentials::State state = keys_->incoming->state();
    if (state.expires) text("expires", api::format_rfc3339(state.expires->unix_ms / 1000, 0));
    text("keys", keys_->incoming->now()->settings().secrets.empty() ? "certificates" : "secret");
    // Both sides of a node have the same files; one may find fault with what the other takes.
    const std::string trouble = keys_->outgoing->state().trouble;
    text("trouble", state.trouble.empty() ? trouble : state.trouble);
  }
  text("timeout", to_string(ListenerOptions{}.greeting_timeout));
  text("tls", keys_ ? "enabled" : "disabled");
  return json + '}';
}

}  // namespace lockstep::host
