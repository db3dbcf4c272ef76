// The bodies of /status and /nodes from what a node knows. Pure.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/http/process_facts.h"
#include "node/node.h"
#include "sql/fingerprint.h"

namespace lockstep::api {

// What /status shows beside the node's own status.
struct StatusExtras {
  std::string version;
  std::string http_adv_addr;
  bool auth = false;  // clients are judged
  WallTime start_time, current_time;
  Duration uptime{};
  std::optional<WallTime> last_backup;
  sql::SqliteBuild sqlite;
  std::string folder;                                      // of the database; "": nobody's business
  const FolderFacts* folder_facts = nullptr;               // null: not known
  std::vector<std::pair<std::string, std::string>> host;   // JSON by top-level name; wins
  std::vector<std::pair<std::string, std::string>> store;  // JSON by name within "store"; wins
};
std::string status_json(const node::NodeStatus& status, const StatusExtras& extras);

// What the cluster has settled on, and in what this node differs.
std::string settings_json(const node::NodeStatus& status);

// The object of one member, as /nodes and /leader show it. `answered`: to a question just now;
// null: nobody was asked, and what counts is who was heard lately.
std::string node_json(const node::NodeStatus& status, const node::PeerStatus& peer,
                      const std::string& version, const node::Answered* answered = nullptr);
// All members (voters only unless `non_voters`): {"nodes":[..]} sorted by id, or the older form, an
// object by id.
std::string nodes_json(const node::NodeStatus& status, const std::string& version, bool non_voters,
                       bool legacy, const node::Answered& answered);

}  // namespace lockstep::api
