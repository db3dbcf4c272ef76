#include "host/server/host_status.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <map>
#include <string_view>

#include "api/json/json_object.h"
#include "api/json/json_response.h"
#include "api/text/go_time.h"
#include "base/duration.h"
#include "base/version.h"
#include "host/os/resources.h"
#include "host/server/node_options.h"

namespace lockstep::host {

namespace {

std::string executable() {
  std::array<char, 4096> path{};
  const ssize_t size = ::readlink("/proc/self/exe", path.data(), path.size());
  return size > 0 ? std::string(path.data(), static_cast<std::size_t>(size)) : std::string();
}

std::string hostname() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

std::string os_json() {
  return api::JsonObject()
      .text("executable", executable())
      .text("hostname", hostname())
      .number("page_size", static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)))
      .number("pid", static_cast<std::uint64_t>(::getpid()))
      .number("ppid", static_cast<std::uint64_t>(::getppid()))
      .print();
}

// The names are those of rqlite's Go runtime where the fact exists here too.
std::string runtime_json(const HostFacts& facts) {
  utsname system{};
  (void)::uname(&system);
  std::string_view machine = system.machine;
  if (machine == "x86_64") machine = "amd64";
  if (machine == "aarch64") machine = "arm64";
  return api::JsonObject()
      .text("GOARCH", machine)
      .text("GOOS", "linux")
      .boolean("kubernetes_hint", std::getenv("KUBERNETES_SERVICE_HOST") != nullptr)
      .raw("limits", resources_json(process_resources()))
      .text("longest_turn", to_string(facts.longest_turn))
      .text("longest_turn_cpu", to_string(facts.longest_turn_cpu))
      .number("num_cpu", process_resources().schedulable_cpus)
      .text("version", "lockstep " + std::string(kVersion))
      .print();
}

// "" if it is none of IP.
std::string address_text(const sockaddr* address) {
  std::array<char, NI_MAXHOST> text{};
  if (address == nullptr || (address->sa_family != AF_INET && address->sa_family != AF_INET6))
    return "";
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  (void)::getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

// As they were when it was first asked: a machine may have thousands.
const std::string& network_json() {
  static const std::string kJson = [] {
    std::map<std::string, std::vector<std::string>> addresses;
    ifaddrs* first = nullptr;
    if (::getifaddrs(&first) != 0) first = nullptr;
    for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next)
      if (const std::string text = address_text(each->ifa_addr); !text.empty())
        addresses[each->ifa_name].push_back(api::JsonObject().text("address", text).print());
    ::freeifaddrs(first);
    api::JsonObject interfaces;
    for (const auto& [name, list] : addresses)
      interfaces.raw(name, api::JsonObject().raw("addresses", api::json_array(list)).print());
    return api::JsonObject().raw("interfaces", interfaces.print()).print();
  }();
  return kJson;
}

std::string http_json(const HostFacts& facts) {
  api::JsonObject http;
  if (!facts.http_allow_origin.empty()) http.text("allow_origin", facts.http_allow_origin);
  http.text("auth", facts.http_auth ? "enabled" : "disabled")
      .text("bind_addr", facts.http_bind_addr);
  http.raw("cluster", api::JsonObject().text("local_node_addr", facts.raft_adv_addr).print());
  http.number("connections", facts.http_connections).number("requests", facts.http_requests);
  http.number("held_bytes", facts.http_held_bytes);
  http.number("held_bytes_max", facts.http_held_bytes_max);
  http.raw("queue", api::JsonObject().raw("_default", facts.write_queue).print());
  http.raw("tls", facts.http_tls);
  return http.print();
}

std::string peers_json(const HostFacts& facts) {
  return api::JsonObject()
      .number("frames_dropped", facts.frames_dropped)
      .number("incoming_links", facts.peer_links)
      .print();
}

}  // namespace

std::string tls_status(const Config& config, const Credentials* credentials,
                       std::uint64_t failed_handshakes) {
  if (credentials == nullptr) return api::JsonObject().text("enabled", "false").print();
  const Credentials::State state = credentials->state();
  api::JsonObject tls;
  tls.text("ca_file", config.http_ca_cert)
      .text("cert_file", config.http_cert)
      .text("client_auth",
            config.http_verify_client ? "RequireAndVerifyClientCert" : "NoClientCert")
      .text("enabled", "true");
  if (state.expires) tls.text("expires", api::format_rfc3339(state.expires->unix_ms / 1000, 0));
  tls.number("failed_handshakes", failed_handshakes)
      .text("key_file", config.http_key)
      .raw("next_protos", R"(["http/1.1"])")
      .text("trouble", state.trouble);
  return tls.print();
}

std::vector<std::pair<std::string, std::string>> store_status(const Config& config) {
  const auto text = [](std::string_view value) {
    std::string json;
    append_json_string(json, value);
    return json;
  };
  const auto time = [&](Duration value) { return text(to_string(value)); };
  return {{"apply_timeout", time(config.raft_apply_timeout)},
          {"dir", text(config.data_folder)},
          {"election_timeout", time(config.raft_election_timeout)},
          {"heartbeat_timeout", time(config.raft_heartbeat_timeout)},
          {"reap_read_only_timeout", time(config.raft_reap_read_only_node_timeout)},
          {"reap_timeout", time(config.raft_reap_node_timeout)},
          {"scrub_interval", time(config.scrub_interval)},
          {"snapshot_interval", time(config.raft_snap_interval)},
          {"snapshot_threshold", std::to_string(config.raft_snap)},
          {"trailing_logs", std::to_string(log_keep_entries(config))}};
}

std::vector<std::pair<std::string, std::string>> host_status(const HostFacts& facts) {
  std::vector<std::pair<std::string, std::string>> parts{
      {"build",
       api::JsonObject().text("compiler_toolchain", __VERSION__).text("version", kVersion).print()},
      {"http", http_json(facts)},
      {"mux", facts.mux},
      {"network", network_json()},
      {"os", os_json()},
      {"peers", peers_json(facts)},
      {"runtime", runtime_json(facts)}};
  if (!facts.disco.empty()) parts.emplace_back("disco", facts.disco);
  return parts;
}

}  // namespace lockstep::host
