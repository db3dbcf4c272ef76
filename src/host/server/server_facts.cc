#include "host/server/server_facts.h"

#include "host/http/http_ports.h"
#include "host/peer/node_links.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

HostFacts port_facts(const Config& config, const Advertised& advertised, HttpPorts& http,
                     NodeLinks& links, const Loop& loop) {
  return {.http_bind_addr = config.http_addr,
          .http_allow_origin = config.http_allow_origin,
          .raft_adv_addr = advertised.raft_addr,
          .http_connections = http.api().connections(),
          .http_requests = http.api().requests(),
          .http_held_bytes = http.api().held_bytes(),
          .http_held_bytes_max = config.max_memory,
          .http_tls = tls_status(config, http.credentials().get(), http.api().failed_handshakes()),
          .write_queue = {},
          .longest_turn = loop.longest_turn(),
          .longest_turn_cpu = loop.longest_turn_cpu(),
          .mux = links.status(advertised.raft_addr),
          .peer_links = links.counts().incoming,
          .frames_dropped = links.counts().frames_dropped};
}

}  // namespace lockstep::host
