// NodeKeys: by what the nodes of a cluster know each other on their Raft ports: certificates
// (-node-cert and what belongs to it), or one secret (-cluster-secret-file). New links use the
// newest files; links that exist go on with what they began with.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "host/config/flags.h"
#include "host/net/credentials.h"

namespace lockstep::host {

struct NodeKeys {
  std::shared_ptr<Credentials> incoming;  // shown to, and asked of, whoever connects to this node
  std::shared_ptr<Credentials> outgoing;  // where this node connects
  // In the certificate of whoever it connects to; "": the name or address that it connects to.
  std::string server_name = {};

  // The same for one host, as tls::Channel wants it.
  [[nodiscard]] std::string expected_at(const std::string& host) const;
};

// Errc::invalid, in rqlite's words where it has some: a file that is not there, half a pair, a
// demand without what it rests on, certificates beside a secret.
Status check_node_keys(const Config& config);

// Null: the links are plain. Errc::invalid with the file's name, if one cannot be used. Blocks.
// `log` outlives what is returned.
Result<std::shared_ptr<const NodeKeys>> open_node_keys(const Config& config, LogSink& log);

// Why a handshake failed, in terms of these keys: what OpenSSL says of two nodes that were given
// different ones is not what their operator would.
std::string explain_handshake(const tls::Settings& own, const std::string& trouble);
// It did not just break off: one side will not have the other.
bool is_refusal(std::string_view trouble);

// The same of links where only one side has TLS.
inline constexpr std::string_view kOnlyTheyHaveTls =
    "the peer uses TLS between nodes and this node does not; set -cluster-secret-file or "
    "-node-cert on all nodes or on none";
inline constexpr std::string_view kOnlyWeHaveTls =
    "this node uses TLS between nodes and the peer does not; set -cluster-secret-file or "
    "-node-cert on all nodes or on none";

}  // namespace lockstep::host
