// Parses -disco-mode, -disco-key and -disco-config, with rqlite's keys and defaults, and the
// environment variables of Consul's client. No error from here contains a password, token or key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "base/login.h"
#include "base/result.h"
#include "base/time.h"
#include "host/config/flags.h"

namespace lockstep::host {

struct DnsConfig {
  std::string name = "rqlite";
  std::string service;     // It is empty in mode dns.
  std::uint16_t port = 0;  // In mode dns, 0 stands for this node's own Raft port.
  // The addresses of RQLITE_DISCO_DNS_HOSTS, which replace the lookup.
  std::vector<std::string> fixed;
};

struct KvEndpoint {
  HostPort address;
  bool https = false;
};

// A certificate or key, given either as a file or as PEM text.
struct PemSource {
  std::string file;
  std::string text;
};

struct KvConfig {
  std::string key;
  std::vector<KvEndpoint> endpoints;  // There is at least one.
  std::optional<Login> login;
  Duration timeout = seconds(5);
  // TLS.
  PemSource ca;
  PemSource certificate;
  PemSource private_key;
  std::string server_name;  // If it is empty, the certificate must name the endpoint's host.
  bool verify = true;
  // Consul only.
  std::string token;
  std::string datacenter;
  std::string consul_namespace;
  std::string partition;
};

struct DiscoveryConfig {
  enum class Mode : std::uint8_t { none, dns, dns_srv, etcd, consul };
  Mode mode = Mode::none;
  DnsConfig dns;
  KvConfig kv;
};

// Reads the file that -disco-config names. Fails with Errc::invalid and one line that names the
// flag and the key, also if the mode contradicts -join or -bootstrap-expect.
Result<DiscoveryConfig> read_discovery_config(const Config& config);

}  // namespace lockstep::host
