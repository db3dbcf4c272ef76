// SimDiscovery is the DNS server or key-value store through which the nodes of a World find each
// other, and the oracle that they form only one cluster. Until the faults are healed:
//   - DNS answers are late or fail, omit nodes, contain unused or earlier addresses, and lead to a
//   node of the
//     second cluster (sim/world/neighbours.h);
//   - key-value requests are late or fail, and a failed one may take effect even seconds later;
//   - the network may be partitioned when the nodes start.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "env/discovery.h"
#include "node/common/options.h"

namespace lockstep::sim {

class Machine;
class Neighbours;
class World;
struct Swarm;

// Decides whether the seed uses discovery, and removes the faults that its mode cannot survive.
void draw_discovery(Rng rng, Swarm& swarm);
// Returns a line for the description of a seed, or "" if it does not use discovery.
std::string describe_discovery(const Swarm& swarm);

class SimDiscovery {
 public:
  // `neighbours` is null if the World has no second cluster.
  SimDiscovery(World& world, const Neighbours* neighbours);
  ~SimDiscovery();
  SimDiscovery(const SimDiscovery&) = delete;
  SimDiscovery& operator=(const SimDiscovery&) = delete;

  // Makes the node of this machine use discovery in place of a -join list.
  void configure(std::size_t machine, node::NodeOptions& options) const;
  void start();
  void set_faulty(bool faulty) { faulty_ = faulty; }
  // Reports a node that has committed entries of another cluster than the other nodes.
  void check(const Machine& machine);

 private:
  class Client;
  // Whether a fault with this probability happens now.
  bool strikes(unsigned per_100);
  Duration draw_latency();
  env::NameService::Addresses answer();
  [[nodiscard]] bool lists_wrong_record();

  World& world_;
  const Neighbours* neighbours_;
  Rng rng_;
  bool faulty_ = true;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<TimePoint> published_at_;  // When each machine's DNS record first appears.
  std::vector<std::string> cached_;      // Each machine's address in a resolver's cache.
  std::optional<env::LeaderRecord> record_;
  ClusterId cluster_;
  std::string first_member_;
};

}  // namespace lockstep::sim
