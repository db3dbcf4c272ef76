#include "host/config/node_keys.h"

#include <array>
#include <utility>

#include "host/config/flag_error.h"

namespace lockstep::host {

namespace {

constexpr std::string_view kForNodes = "TLS between nodes";

// The first flag that only certificates give a meaning to.
std::string_view flag_for_certificates(const Config& config) {
  const std::array<std::pair<std::string_view, bool>, 7> flags{
      {{"-node-cert", !config.node_cert.empty()},
       {"-node-key", !config.node_key.empty()},
       {"-node-ca-cert", !config.node_ca_cert.empty()},
       {"-node-verify-client", config.node_verify_client},
       {"-node-verify-server-name", !config.node_verify_server_name.empty()},
       {"-node-verify-common-name", !config.node_verify_common_name.empty()},
       {"-node-no-verify", config.node_no_verify}}};
  for (const auto& [flag, is_set] : flags)
    if (is_set) return flag;
  return {};
}

// "": nobody but nodes, as far as the flags tell.
std::string_view who_else_is_let_in(const Config& config) {
  if (!config.node_verify_common_name.empty()) return {};
  return config.node_ca_cert.empty()
             ? "any holder of a certificate from a CA in the system trust store"
             : "";
}

struct Meaning {
  std::string_view says;  // OpenSSL, or tls::Channel
  std::string_view secret;
  std::string_view certificates;
};

constexpr std::string_view kOtherSecret =
    "the cluster secrets differ, or the peer uses certificates; give all nodes the same "
    "-cluster-secret-file";
constexpr std::string_view kOtherAuthority =
    "the peer does not trust the CA of this node's certificate (check its -node-ca-cert), or uses "
    "a cluster secret";

constexpr std::string_view kItsCertificate = "its certificate was rejected: ";  // tls::Channel

// "": what OpenSSL says will do.
constexpr std::array<Meaning, 9> kMeanings{{
    {"alert protocol version", kOnlyWeHaveTls, kOnlyWeHaveTls},
    {"alert handshake failure", kOtherSecret,
     "the peer rejected this node's certificate (check its -node-verify-common-name), or uses a "
     "cluster secret"},
    {"no suitable signature algorithm", kOtherSecret, ""},
    {"no shared cipher", kOtherSecret, ""},
    {kItsCertificate,
     "the peer uses certificates and this node uses -cluster-secret-file; configure all nodes the "
     "same way",
     ""},
    {"alert unknown ca", kOtherSecret, kOtherAuthority},
    {"alert certificate required", kOtherSecret,
     "the peer requires a certificate (-node-verify-client), and this node presented none"},
    {"did not return a certificate", "",
     "the peer presented no certificate, and -node-verify-client requires one"},
    {"alert bad certificate", kOtherSecret,
     "the peer rejected this node's certificate; its log gives the reason"},
}};

}  // namespace

std::string NodeKeys::expected_at(const std::string& host) const {
  const tls::Settings& settings = outgoing->now()->settings();
  if (!settings.verify || !settings.secrets.empty()) return {};
  return server_name.empty() ? host : server_name;
}

Status check_node_keys(const Config& config) {
  TRY(check_file_exists("-node-ca-cert", config.node_ca_cert));
  TRY(check_file_exists("-node-cert", config.node_cert));
  TRY(check_file_exists("-node-key", config.node_key));
  TRY(check_file_exists("-cluster-secret-file", config.cluster_secret_file));
  if (const std::string_view flag = flag_for_certificates(config);
      !flag.empty() && !config.cluster_secret_file.empty())
    return fail(Errc::invalid, "flag -cluster-secret-file cannot be combined with " +
                                   std::string(flag) +
                                   ": nodes use either a shared secret or certificates");
  if (config.node_cert.empty() != config.node_key.empty())
    return fail(Errc::invalid, "either both -node-cert and -node-key must be set, or neither");
  if (!config.node_verify_common_name.empty() && !config.node_verify_client)
    return fail(Errc::invalid, "-node-verify-common-name requires -node-verify-client");
  // rqlite takes these alone, and then they protect nobody. (Not to verify nothing is no mistake.)
  if (const std::string_view flag = flag_for_certificates(config);
      !flag.empty() && flag != "-node-no-verify" && config.node_cert.empty())
    return fail(Errc::invalid, std::string(flag) + " requires -node-cert and -node-key");
  return {};
}

Result<std::shared_ptr<const NodeKeys>> open_node_keys(const Config& config, LogSink& log) {
  if (config.node_cert.empty() && config.cluster_secret_file.empty()) return nullptr;
  Credentials::Files files{.name = std::string(kForNodes) + ", incoming",
                           .settings = {.side = tls::Side::server,
                                        .cert_file = config.node_cert,
                                        .key_file = config.node_key,
                                        .ca_file = config.node_ca_cert,
                                        .verify = config.node_verify_client,
                                        .common_name = config.node_verify_common_name,
                                        .for_servers = true},
                           .secret_file = config.cluster_secret_file};
  auto keys = std::make_shared<NodeKeys>();
  keys->server_name = config.node_verify_server_name;
  TRY_ASSIGN(keys->incoming, Credentials::open(log, files));
  files.name = std::string(kForNodes) + ", outgoing";
  files.settings.side = tls::Side::client;
  files.settings.verify = !config.node_no_verify;
  files.settings.common_name.clear();
  files.settings.for_servers = false;
  TRY_ASSIGN(keys->outgoing, Credentials::open(log, files));
  if (config.node_cert.empty()) {
    log.write(LogLevel::info, "tls",
              "connections between nodes are authenticated and encrypted with the secret in " +
                  config.cluster_secret_file);
  } else if (!config.node_verify_client) {
    log.write(LogLevel::warning, "tls",
              "connections between nodes are encrypted, but the Raft port accepts any peer; set "
              "-node-verify-client to require a certificate");
  } else if (const std::string_view others = who_else_is_let_in(config); !others.empty()) {
    log.write(LogLevel::warning, "tls",
              std::string(others) +
                  " can connect to the Raft port as a node; use a dedicated CA (-node-ca-cert) or "
                  "set -node-verify-common-name");
  }
  return keys;
}

std::string explain_handshake(const tls::Settings& own, const std::string& trouble) {
  for (const Meaning& each : kMeanings) {
    if (trouble.find(each.says) == std::string::npos) continue;
    const std::string_view words = own.secrets.empty() ? each.certificates : each.secret;
    return words.empty() ? trouble : std::string(words);
  }
  return trouble;
}

bool is_refusal(std::string_view trouble) {
  return trouble.find(" alert ") != std::string_view::npos || trouble.starts_with(kItsCertificate);
}

}  // namespace lockstep::host
