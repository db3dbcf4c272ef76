// ClusterClient: the requests that `lockstep restore --cluster` makes. Each goes to any node, and
// is repeated while the cluster has no leader or a node fails. All calls block.
#pragma once

#include <string>

#include "base/ids.h"
#include "client/nodes.h"
#include "env/disk.h"
#include "host/archive/progress_line.h"

namespace lockstep::host {

struct ClusterFacts {
  std::string id;
  bool foreign_keys = false;
};

class ClusterClient {
 public:
  // A request is repeated for `wait` after its first failure. `progress` outlives the client.
  ClusterClient(client::NodesOptions nodes, Duration wait, ProgressLine& progress);

  Result<ClusterFacts> facts();
  // Returns an index that no write acknowledged so far exceeds. It makes a strong read for that.
  Result<LogIndex> barrier();
  Status download_backup(env::File& out);
  // Posts a SQLite file or SQL text to /db/load, with one idempotency key for all attempts, and
  // returns the index of its commit. Errc::unknown: it may have taken effect. After any other error
  // it has not.
  Result<LogIndex> load(env::File& content);

 private:
  // Returns the body of a successful GET.
  Result<std::string> get(const std::string& target);
  Result<LogIndex> try_load(env::File& content, const std::string& key);

  client::Nodes nodes_;
  const Duration wait_;
  ProgressLine& progress_;
};

}  // namespace lockstep::host
