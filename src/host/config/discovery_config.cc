#include "host/config/discovery_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <ranges>
#include <string_view>
#include <system_error>
#include <utility>

#include "api/text/user_text.h"
#include "base/base64.h"
#include "host/config/flag_kinds.h"
#include "host/config/json_settings.h"
#include "host/os/address.h"
#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

using DiscoveryMode = DiscoveryConfig::Mode;

constexpr std::size_t kDiscoveryFileBytesMax = 1U << 20;

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

std::string_view without_spaces(std::string_view text) {
  constexpr std::string_view kSpaces = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kSpaces), text.size()));
  return text.substr(0, text.find_last_not_of(kSpaces) + 1);
}

bool is_one_word(std::string_view text) {
  return std::ranges::all_of(text, [](char each) { return each > ' ' && each < '\x7f'; });
}

Result<DiscoveryMode> parse_discovery_mode(const std::string& name) {
  if (name.empty()) return DiscoveryMode::none;
  if (name == "dns") return DiscoveryMode::dns;
  if (name == "dns-srv") return DiscoveryMode::dns_srv;
  if (name == "etcd-kv") return DiscoveryMode::etcd;
  if (name == "consul-kv") return DiscoveryMode::consul;
  return fail(Errc::invalid,
              fmt::format("flag -disco-mode: unknown mode \"{}\"; the modes are dns, dns-srv, "
                          "etcd-kv and consul-kv",
                          name));
}

Status check_discovery_flags(const Config& config, DiscoveryMode mode) {
  if (mode == DiscoveryMode::none) {
    if (!config.disco_config.empty())
      return fail(Errc::invalid, "flag -disco-config requires -disco-mode");
    if (config.disco_key == Config().disco_key) return {};
    return fail(Errc::invalid, "flag -disco-key requires -disco-mode");
  }
  if (!config.join.empty())
    return fail(Errc::invalid,
                "flag -disco-mode cannot be combined with -join; remove one of them");
  const bool uses_dns = mode == DiscoveryMode::dns || mode == DiscoveryMode::dns_srv;
  if (uses_dns && !config.non_voter && config.bootstrap_expect == 0)
    return fail(Errc::invalid,
                fmt::format("flag -disco-mode {}: a voter also needs -bootstrap-expect, the number "
                            "of voters with which the cluster starts",
                            config.disco_mode));
  if (!uses_dns && config.bootstrap_expect > 0)
    return fail(Errc::invalid,
                fmt::format("flag -bootstrap-expect cannot be combined with -disco-mode {}, in "
                            "which the first voter bootstraps the cluster",
                            config.disco_mode));
  if (!uses_dns && config.disco_key.empty())
    return fail(Errc::invalid, "flag -disco-key: must not be empty");
  return {};
}

// Accepts HOST:PORT, or a URL whose port defaults to that of its scheme.
std::optional<KvEndpoint> parse_endpoint(std::string_view text, bool https) {
  const bool is_url = text.starts_with("http://") || text.starts_with("https://");
  if (is_url) {
    https = text.starts_with("https://");
    text.remove_prefix(text.find("://") + 3);
    if (text.ends_with('/')) text.remove_suffix(1);
  }
  std::string address(text);
  if (is_url && (!address.contains(':') || address.ends_with(']')))
    address += https ? ":443" : ":80";
  const auto parsed = parse_host_port(address);
  if (!parsed || parsed->host.empty() || parsed->port == 0 || !is_one_word(address) ||
      address.find_first_of("@/") != std::string::npos)
    return std::nullopt;
  return KvEndpoint{*parsed, https};
}

Status read_fixed_hosts(DnsConfig& dns) {
  const std::string list = variable("RQLITE_DISCO_DNS_HOSTS");
  for (const auto part : std::views::split(list, ',')) {
    const std::string_view item = without_spaces({part.begin(), part.end()});
    const auto endpoint = parse_endpoint(item, false);
    if (!endpoint || item.contains('/'))
      return fail(Errc::invalid, fmt::format("RQLITE_DISCO_DNS_HOSTS: \"{}\" is not HOST:PORT",
                                             without_credentials(item)));
    dns.fixed.push_back(to_string(endpoint->address));
  }
  return {};
}

Status read_dns(const JsonSettings& json, DiscoveryMode mode, DnsConfig& dns) {
  TRY(json.allow_only({"name", mode == DiscoveryMode::dns ? "port" : "service"}));
  TRY(json.read("name", dns.name));
  if (!is_one_word(dns.name) || dns.name.find_first_of(":/") != std::string::npos)
    return json.invalid("name", "must be a DNS name, without a scheme or port");
  if (mode == DiscoveryMode::dns_srv) {
    dns.service = "rqlite";
    TRY(json.read("service", dns.service));
    if (is_one_word(dns.service) && !dns.service.starts_with('_')) return {};
    return json.invalid("service", "must be a service name, without the leading underscore");
  }
  std::uint64_t port = 0;
  TRY(json.read("port", port));
  if (port > UINT16_MAX) return json.invalid("port", "must be from 1 to 65535");
  dns.port = static_cast<std::uint16_t>(port);
  return {};
}

// Reads the keys NAME_file and NAME_pem. The second holds PEM text, in base64 or as it is.
Status read_pem(const JsonSettings& json, const std::string& name, PemSource& pem) {
  TRY(json.read(name + "_file", pem.file));
  TRY(json.read(name + "_pem", pem.text));
  // PEM has no backslashes, and an environment variable often has its line breaks written so.
  for (std::size_t at = 0; (at = pem.text.find("\\n", at)) != std::string::npos;)
    pem.text.replace(at, 2, "\n");
  if (pem.text.empty() || pem.text.contains("-----BEGIN")) return {};
  auto decoded = from_base64(pem.text);
  if (!decoded) return json.invalid(name + "_pem", "must be PEM text, encoded in base64");
  pem.text = std::move(*decoded);
  return {};
}

Status read_ca_directory(const JsonSettings& json, const std::string& directory, PemSource& ca) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const auto text = read_small_file(entry.path(), kDiscoveryFileBytesMax);
    if (text && text->contains("-----BEGIN CERTIFICATE")) ca.text += *text + "\n";
  }
  if (!ca.text.empty()) return {};
  return json.invalid("ca_path", fmt::format("has no PEM certificate in {}{}", directory,
                                             error ? ": " + error.message() : ""));
}

Status read_kv_tls(const JsonSettings& parent, KvConfig& kv, std::string ca_path) {
  TRY_ASSIGN(const JsonSettings json, parent.object("tls_config"));
  TRY(json.allow_only({"address", "ca_file", "ca_path", "ca_pem", "cert_file", "cert_pem",
                       "key_file", "key_pem", "insecure_skip_verify"}));
  TRY(json.read("address", kv.server_name));
  if (const auto address = parse_host_port(kv.server_name)) kv.server_name = address->host;
  TRY(read_pem(json, "ca", kv.ca));
  TRY(read_pem(json, "cert", kv.certificate));
  TRY(read_pem(json, "key", kv.private_key));
  const auto is_given = [](const PemSource& pem) { return !pem.file.empty() || !pem.text.empty(); };
  if (is_given(kv.certificate) != is_given(kv.private_key))
    return parent.invalid("tls_config", "needs both a certificate and its key, or neither");
  TRY(json.read("ca_path", ca_path));
  if (!ca_path.empty() && !is_given(kv.ca)) TRY(read_ca_directory(json, ca_path, kv.ca));
  bool skips_verification = !kv.verify;
  TRY(json.read("insecure_skip_verify", skips_verification));
  kv.verify = !skips_verification;
  return {};
}

Status read_login(const JsonSettings& json, KvConfig& kv) {
  std::string user;
  std::string password;
  TRY(json.read("username", user));
  TRY(json.read("password", password));
  if (user.empty() && !password.empty()) return json.invalid("password", "requires \"username\"");
  if (!user.empty()) kv.login = Login{user, password};
  return {};
}

Status read_etcd(const JsonSettings& json, KvConfig& kv) {
  // The last five tune etcd's gRPC client, and have no effect here.
  TRY(json.allow_only({"endpoints", "username", "password", "dial-timeout", "tls_config",
                       "auto-sync-interval", "dial-keep-alive-time", "dial-keep-alive-timeout",
                       "reject-old-cluster", "permit-without-stream"}));
  std::vector<std::string> endpoints{"localhost:2379"};
  TRY(json.read("endpoints", endpoints));
  if (endpoints.empty()) return json.invalid("endpoints", "must not be empty");
  TRY(read_kv_tls(json, kv, ""));
  const bool has_tls = !kv.verify || !kv.ca.file.empty() || !kv.ca.text.empty();
  for (const std::string& text : endpoints) {
    const auto endpoint = parse_endpoint(text, has_tls);
    if (!endpoint)
      return json.invalid("endpoints", "must hold addresses like host:2379 or https://host:2379");
    kv.endpoints.push_back(*endpoint);
  }
  Duration timeout{};
  TRY(json.read("dial-timeout",
                {.least = {}, .most = Duration::max(), .number = DurationRule::Number::nanoseconds},
                timeout));
  // The request itself needs time, too, so a shorter timeout is not used.
  kv.timeout = std::clamp<Duration>(timeout, kv.timeout, std::chrono::minutes(1));
  return read_login(json, kv);
}

Status read_consul_token(const JsonSettings& json, KvConfig& kv) {
  std::string file;
  TRY(json.read("token", kv.token));
  TRY(json.read("token_file", file));
  if (kv.token.empty() && file.empty()) {
    kv.token = variable("CONSUL_HTTP_TOKEN");
    file = variable("CONSUL_HTTP_TOKEN_FILE");
  }
  if (!file.empty()) {
    const auto text = read_small_file(file, kDiscoveryFileBytesMax);
    if (!text) return json.invalid("token_file", "cannot be read: " + text.error().text);
    kv.token = without_spaces(api::without_bom(*text));
  }
  if (is_one_word(kv.token)) return {};
  return json.invalid(file.empty() ? "token" : "token_file", "must hold one token in ASCII");
}

Status read_consul(const JsonSettings& json, KvConfig& kv) {
  TRY(json.allow_only({"address", "scheme", "datacenter", "basic_auth", "token", "token_file",
                       "namespace", "partition", "tls_config"}));
  std::string address = variable("CONSUL_HTTP_ADDR");
  std::string scheme =
      flag_kinds::parse_boolean(variable("CONSUL_HTTP_SSL")) == true ? "https" : "http";
  TRY(json.read("address", address));
  TRY(json.read("scheme", scheme));
  if (scheme != "http" && scheme != "https") return json.invalid("scheme", "must be http or https");
  const auto endpoint =
      parse_endpoint(address.empty() ? "127.0.0.1:8500" : address, scheme == "https");
  if (!endpoint)
    return json.invalid("address", "(or CONSUL_HTTP_ADDR) must be an address like host:8500");
  kv.endpoints.push_back(*endpoint);

  kv.consul_namespace = variable("CONSUL_NAMESPACE");
  kv.partition = variable("CONSUL_PARTITION");
  TRY(json.read("datacenter", kv.datacenter));
  TRY(json.read("namespace", kv.consul_namespace));
  TRY(json.read("partition", kv.partition));
  TRY(read_consul_token(json, kv));

  if (const std::string both = variable("CONSUL_HTTP_AUTH"); !both.empty()) {
    const std::size_t colon = std::min(both.find(':'), both.size());
    kv.login = Login{both.substr(0, colon), both.substr(std::min(colon + 1, both.size()))};
  }
  TRY_ASSIGN(const JsonSettings basic_auth, json.object("basic_auth"));
  TRY(basic_auth.allow_only({"username", "password"}));
  TRY(read_login(basic_auth, kv));

  kv.ca.file = variable("CONSUL_CACERT");
  kv.certificate.file = variable("CONSUL_CLIENT_CERT");
  kv.private_key.file = variable("CONSUL_CLIENT_KEY");
  kv.server_name = variable("CONSUL_TLS_SERVER_NAME");
  kv.verify = flag_kinds::parse_boolean(variable("CONSUL_HTTP_SSL_VERIFY")) != false;
  return read_kv_tls(json, kv, variable("CONSUL_CAPATH"));
}

Status read_mode_settings(std::string_view text, DiscoveryConfig& discovery) {
  TRY_ASSIGN(const JsonSettings json, JsonSettings::parse(text));
  if (discovery.mode == DiscoveryMode::etcd) return read_etcd(json, discovery.kv);
  if (discovery.mode == DiscoveryMode::consul) return read_consul(json, discovery.kv);
  return read_dns(json, discovery.mode, discovery.dns);
}

}  // namespace

Result<DiscoveryConfig> read_discovery_config(const Config& config) {
  DiscoveryConfig discovery;
  TRY_ASSIGN(discovery.mode, parse_discovery_mode(config.disco_mode));
  TRY(check_discovery_flags(config, discovery.mode));
  if (discovery.mode == DiscoveryMode::none) return discovery;
  discovery.kv.key =
      (discovery.mode == DiscoveryMode::etcd ? "/" : "") + config.disco_key + "/leader";
  std::string text = config.disco_config.empty() ? "{}" : config.disco_config;
  std::string where = "flag -disco-config: ";
  if (!text.contains('{') && !text.contains('"')) {
    auto contents = read_small_file(text, kDiscoveryFileBytesMax);
    if (!contents)
      return fail(Errc::invalid,
                  where + contents.error().text + "; give a file name or a JSON object");
    where += text + ": ";
    text = std::move(*contents);
  }
  if (const Status read = read_mode_settings(text, discovery); !read)
    return fail(Errc::invalid, where + read.error().text);
  if (discovery.mode == DiscoveryMode::dns) TRY(read_fixed_hosts(discovery.dns));
  return discovery;
}

}  // namespace lockstep::host
