#include "host/config/node_keys.h"

#include <unistd.h>

#include <array>
#include <utility>

namespace lockstep::host {

namespace {

constexpr std::string_view kForNodes = "TLS between nodes";

Status check_file(const std::string& path) {
  if (path.empty() || ::access(path.c_str(), F_OK) == 0) return {};
  return fail(Errc::invalid, path + " does not exist");
}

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
             ? "whoever has a certificate of any authority that this machine trusts"
             : "";
}

struct Meaning {
  std::string_view says;  // OpenSSL, or tls::Channel
  std::string_view secret;
  std::string_view certificates;
};

constexpr std::string_view kOtherSecret =
    "it does not know this node's secret (-cluster-secret-file), or has certificates";
constexpr std::string_view kOtherAuthority =
    "it does not believe who signed this node's certificate (-node-ca-cert), or has a secret";

constexpr std::string_view kItsCertificate = "its certificate: ";  // tls::Channel

// "": what OpenSSL says will do.
constexpr std::array<Meaning, 9> kMeanings{{
    {"alert protocol version", kOnlyWeHaveTls, kOnlyWeHaveTls},
    {"alert handshake failure", kOtherSecret,
     "it does not take this node's certificate (its Common Name may be the wrong one), or has a "
     "secret"},
    {"no suitable signature algorithm", kOtherSecret, ""},
    {"no shared cipher", kOtherSecret, ""},
    {kItsCertificate, "it has certificates, and this node a secret (-cluster-secret-file)", ""},
    {"alert unknown ca", kOtherSecret, kOtherAuthority},
    {"alert certificate required", kOtherSecret,
     "it wants to see a certificate (-node-verify-client), and this node shows none"},
    {"did not return a certificate", "",
     "it shows no certificate, which this node wants to see (-node-verify-client)"},
    {"alert bad certificate", kOtherSecret, "it does not accept this node's certificate"},
}};

}  // namespace

std::string NodeKeys::expected_at(const std::string& host) const {
  const tls::Settings& settings = outgoing->now()->settings();
  if (!settings.verify || !settings.secrets.empty()) return {};
  return server_name.empty() ? host : server_name;
}

Status check_node_keys(const Config& config) {
  for (const std::string& path :
       {config.node_ca_cert, config.node_cert, config.node_key, config.cluster_secret_file})
    TRY(check_file(path));
  if (const std::string_view flag = flag_for_certificates(config);
      !flag.empty() && !config.cluster_secret_file.empty())
    return fail(Errc::invalid,
                "flag -cluster-secret-file: the secret takes the place of "
                "certificates between nodes, so " +
                    std::string(flag) + " cannot be set beside it");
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
              "nodes know each other by the secret in " + config.cluster_secret_file);
  } else if (!config.node_verify_client) {
    log.write(LogLevel::warning, "tls",
              "links between nodes are encrypted, but whoever reaches the Raft port may open one: "
              "-node-verify-client lets in only who has a certificate");
  } else if (const std::string_view others = who_else_is_let_in(config); !others.empty()) {
    log.write(
        LogLevel::warning, "tls",
        std::string(others) +
            " may speak as a node on the Raft port: let an authority of their own sign nodes' "
            "certificates (-node-ca-cert), or name them by -node-verify-common-name");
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
