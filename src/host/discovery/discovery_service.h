// DiscoveryService gives a node the DNS lookup or the key that -disco-mode selects, and records the
// outcome of each request for /status. It outlives the nodes of the process. Event-loop thread
// only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/discovery.h"
#include "host/config/discovery_config.h"
#include "host/net/name_lookups.h"
#include "node/common/options.h"

namespace lockstep::host {

class DiscoveryService final : private env::NameService, private env::LeaderKey {
 public:
  // Returns null without -disco-mode, and Errc::invalid for a bad setting. Contacts no server.
  static Result<std::unique_ptr<DiscoveryService>> open(Loop& loop, const Config& config);

  // Makes a node use this service. `options.raft_addr` must be set.
  void attach(node::NodeOptions& options);
  // The object "disco" of /status, as JSON.
  [[nodiscard]] std::string status() const;

 private:
  DiscoveryService(Loop& loop, const Config& config, DnsConfig dns);

  void look_up(std::function<void(Addresses)> done) override;
  void read(std::function<void(Record)> done) override;
  void create(env::LeaderRecord record, std::function<void(Result<bool>)> done) override;
  void overwrite(env::LeaderRecord record, std::function<void(Status)> done) override;
  [[nodiscard]] std::string description() const override { return key_->description(); }
  // Wraps `done` so that the outcome is recorded first.
  template <class Outcome>
  std::function<void(Outcome)> recorded(std::function<void(Outcome)> done);

  Loop& loop_;
  const std::string mode_;
  DnsConfig dns_;
  bool prefers_ipv6_ = false;
  NameLookups lookups_;
  std::unique_ptr<env::LeaderKey> key_;  // It is null in the DNS modes.
  std::optional<WallTime> last_contact_;
  std::string last_error_;
  TimePoint last_attempt_;
  std::vector<std::string> last_addresses_;
};

}  // namespace lockstep::host
