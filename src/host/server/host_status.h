// The parts of GET /status that only the host knows (contract 1.7: "os", "runtime", "http"), as
// JSON objects by name.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "host/config/flags.h"
#include "host/net/credentials.h"

namespace lockstep::host {

struct HostFacts {
  std::string http_bind_addr;
  bool http_auth = false;         // clients are judged
  std::string http_allow_origin;  // "": none
  std::string raft_adv_addr;
  std::uint64_t http_connections = 0;
  std::uint64_t http_requests = 0;
  std::uint64_t http_held_bytes = 0;      // of requests and answers
  std::uint64_t http_held_bytes_max = 0;  // as many may be
  std::string http_tls;                   // as JSON
  std::string write_queue;                // what it says of itself, as JSON
  Duration longest_turn{};
  Duration longest_turn_cpu{};
  std::string mux;  // of the links between nodes, as JSON
  std::uint64_t peer_links = 0;
  std::uint64_t frames_dropped = 0;
  std::string disco = {};  // As JSON. It is empty without -disco-mode.
};

std::vector<std::pair<std::string, std::string>> host_status(const HostFacts& facts);

// Of the HTTP API, as rqlite says it, and how its certificate is. As JSON. `credentials`: null,
// there is no TLS.
std::string tls_status(const Config& config, const Credentials* credentials,
                       std::uint64_t failed_handshakes);

// What the object "store" of that page says of the configuration, as JSON by name.
std::vector<std::pair<std::string, std::string>> store_status(const Config& config);

}  // namespace lockstep::host
