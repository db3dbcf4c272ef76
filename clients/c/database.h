// One path that leads to a cluster, with all that a process's connections to it share.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "client/stream/address_list.h"
#include "client/stream/cluster.h"
#include "sql_text.h"

namespace lockstep::library {

struct Database {
  Database(std::string own_path, client::AddressList list, client::ClusterOptions options)
      : path(std::move(own_path)), settings(std::move(list)), cluster(std::move(options)) {}

  const std::string path;
  const client::AddressList settings;
  client::Cluster cluster;

  // These need the lock of process.h.
  std::string cluster_id;  // It is empty until the cluster has been found suitable.
  // For each name that has passed the check of the schema, whether the server has it too.
  std::map<Name, bool> checked_names;
};

}  // namespace lockstep::library
