// One path that leads to a cluster, with all that a process's connections to it share.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "client/paths/database_paths.h"
#include "client/stream/cluster.h"
#include "client/stream/statement_cache.h"
#include "marker_memory.h"

namespace lockstep::library {

struct ClusterNames;

struct Database {
  Database(const client::DatabasePath& configured, client::ClusterOptions options)
      : entry(configured), cluster(std::move(options)) {}

  const client::DatabasePath entry;
  const std::string& path = entry.path;
  const client::AddressList& settings = entry.addresses;
  client::Cluster cluster;
  client::StatementCache statements{cluster.platform()};

  // These need the lock of process.h.
  std::string cluster_id;          // It is empty until the cluster has been found suitable.
  std::string ready_cluster_id;    // That cluster is known to be past its -auto-restore.
  std::string last_place;          // Where the path led at the last open.
  std::string place_with_marker;   // Where the process has seen the marker, or "".
  std::string last_refusal;        // It has been written to standard error.
  std::string quoting_cluster_id;  // That cluster can turn double-quoted strings off.
  std::shared_ptr<const ClusterNames> names;  // As last read, or null.
  MarkerMemory marker_memory;
};

}  // namespace lockstep::library
