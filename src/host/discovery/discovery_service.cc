#include "host/discovery/discovery_service.h"

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "api/text/go_time.h"
#include "host/discovery/consul_key.h"
#include "host/discovery/dns_lookup.h"
#include "host/discovery/etcd_key.h"
#include "host/os/address.h"
#include "host/runtime/loop.h"
#include "node/discovery/key_discovery.h"

namespace lockstep::host {
namespace {

// A node has one lookup in progress, but those of the nodes that were closed may not have ended.
constexpr unsigned kClusterLookupsMax = 4;

}  // namespace

DiscoveryService::DiscoveryService(Loop& loop, const Config& config, DnsConfig dns)
    : loop_(loop),
      mode_(config.disco_mode),
      dns_(std::move(dns)),
      lookups_(loop, kClusterLookupsMax) {
  const auto bound = parse_host_port(config.raft_addr);
  prefers_ipv6_ = bound && bound->host.contains(':') && !is_wildcard(*bound);
}

Result<std::unique_ptr<DiscoveryService>> DiscoveryService::open(Loop& loop, const Config& config) {
  using Mode = DiscoveryConfig::Mode;
  TRY_ASSIGN(DiscoveryConfig parsed, read_discovery_config(config));
  if (parsed.mode == Mode::none) return nullptr;
  std::unique_ptr<DiscoveryService> service(
      new DiscoveryService(loop, config, std::move(parsed.dns)));
  if (parsed.mode == Mode::dns || parsed.mode == Mode::dns_srv) return service;
  TRY_ASSIGN(auto connection, KvConnection::open(loop, std::move(parsed.kv)));
  service->key_ = parsed.mode == Mode::etcd ? make_etcd_key(std::move(connection))
                                            : make_consul_key(std::move(connection));
  return service;
}

void DiscoveryService::attach(node::NodeOptions& options) {
  options.may_join = true;
  if (key_) {
    options.leader_key = this;
    return;
  }
  options.names = this;
  if (const auto own = parse_host_port(options.raft_addr); own && dns_.port == 0)
    dns_.port = own->port;
}

template <class Outcome>
std::function<void(Outcome)> DiscoveryService::recorded(std::function<void(Outcome)> done) {
  return [this, done = std::move(done)](Outcome outcome) {
    last_error_ = outcome ? "" : outcome.error().text;
    last_attempt_ = loop_.now();
    if (outcome) last_contact_ = loop_.wall();
    done(std::move(outcome));
  };
}

void DiscoveryService::look_up(std::function<void(Addresses)> done) {
  lookups_.run([dns = dns_, ipv6 = prefers_ipv6_] { return look_up_cluster(dns, ipv6); },
               [this, done = recorded(std::move(done))](const Addresses& addresses) {
                 if (addresses) last_addresses_ = *addresses;
                 done(addresses);
               });
}

void DiscoveryService::read(std::function<void(Record)> done) {
  key_->read(recorded(std::move(done)));
}

void DiscoveryService::create(env::LeaderRecord record, std::function<void(Result<bool>)> done) {
  key_->create(std::move(record), recorded(std::move(done)));
}

void DiscoveryService::overwrite(env::LeaderRecord record, std::function<void(Status)> done) {
  key_->overwrite(std::move(record), recorded(std::move(done)));
}

std::string DiscoveryService::status() const {
  boost::json::object json{{"mode", mode_}};
  if (key_) {
    json["register_interval"] = node::kKeyRequestPause().count();
    json["report_interval"] = node::kRepublishInterval().count();
  } else if (dns_.service.empty()) {
    json["name"] = dns_.name;
    json["port"] = dns_.port;
  } else {
    json["name"] = dns_.name;
    json["service"] = dns_.service;
    json["dns_name:"] = query_name(dns_);  // rqlite's key has the colon.
  }
  if (last_contact_) json["last_contact"] = api::format_rfc3339(last_contact_->unix_ms / 1000, 0);
  // A member that has found its leader makes no further attempt that could clear the error.
  constexpr Duration kErrorShownFor = seconds(120);
  if (!last_error_.empty() && loop_.now() - last_attempt_ < kErrorShownFor)
    json["last_error"] = last_error_;
  if (!last_addresses_.empty())
    json["last_addresses"] = boost::json::array(last_addresses_.begin(), last_addresses_.end());
  return boost::json::serialize(json);
}

}  // namespace lockstep::host
