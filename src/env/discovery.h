// The services through which nodes find each other without a -join list: DNS, or one key in etcd or
// Consul. The server implements them in host/discovery/, and the simulator with injected faults.
//
// Call them only on the event loop. Each `done` runs exactly once, in a later task.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace lockstep::env {

class NameService {
 public:
  using Addresses = Result<std::vector<std::string>>;

  virtual ~NameService() = default;
  // Looks up the Raft addresses ("host:port") of the cluster. An answer may be late, may omit
  // nodes, and may contain addresses that are no longer in use or now belong to another cluster.
  virtual void look_up(std::function<void(Addresses)> done) = 0;
};

struct LeaderRecord {
  std::string id;
  std::string api_addr;
  std::string raft_addr;
  // The node has won the right to bootstrap the cluster, but has not become its leader yet.
  bool bootstrapping = false;
  // It is empty while the node is bootstrapping, and in a record that rqlite wrote.
  std::string cluster_id = {};
};

// A linearizable register. A request that fails may still have taken effect, or take effect later.
class LeaderKey {
 public:
  using Record = Result<std::optional<LeaderRecord>>;

  virtual ~LeaderKey() = default;
  // The result has no value if the key does not exist.
  virtual void read(std::function<void(Record)> done) = 0;
  // Stores the record only if the key does not exist. The result says whether it did so.
  virtual void create(LeaderRecord record, std::function<void(Result<bool>)> done) = 0;
  virtual void overwrite(LeaderRecord record, std::function<void(Status)> done) = 0;
  // The key and the service, for messages. For example: `the etcd key "/rqlite/leader"`.
  [[nodiscard]] virtual std::string description() const = 0;
};

}  // namespace lockstep::env
