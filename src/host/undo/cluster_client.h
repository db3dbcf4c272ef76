// ClusterClient: the requests that `lockstep restore --cluster` makes. Each goes to any node, and
// is repeated while the cluster has no leader or a node fails. All calls block.
#pragma once

#include <string>

#include "base/ids.h"
#include "client/nodes.h"
#include "env/disk.h"
#include "host/archive/progress_line.h"
#include "restore/undo/undo_host.h"

namespace lockstep::host {

class ClusterClient final : public restore::UndoCluster {
 public:
  // A request is repeated for `wait` after its first failure. `progress` outlives the client.
  ClusterClient(client::NodesOptions nodes, Duration wait, ProgressLine& progress);

  Result<restore::ClusterFacts> facts() override;
  // It makes a strong read.
  Result<LogIndex> barrier() override;
  Status download_backup(env::File& out) override;
  // All attempts have the same idempotency key.
  Result<LogIndex> load(env::File& content) override;

 private:
  // Returns the body of a successful GET.
  Result<std::string> get(const std::string& target);
  Result<LogIndex> try_load(env::File& content, const std::string& key);

  client::Nodes nodes_;
  const Duration wait_;
  ProgressLine& progress_;
};

}  // namespace lockstep::host
