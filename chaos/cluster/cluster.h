// Cluster: three nodes of the real world, each with somebody beside it who breaks it (agent.h).
// Where they run is the backend's affair; what is said to them is the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"

namespace lockstep::chaos {

struct Place {
  std::string name;     // node id and host name
  std::string address;  // numeric, IPv4
  std::uint16_t http_port = 4001;
  std::uint16_t raft_port = 4002;
  std::uint16_t agent_port = 4003;
};

class Cluster {
 public:
  virtual ~Cluster() = default;
  [[nodiscard]] virtual const std::vector<Place>& places() const = 0;
  // One more, which no client uses, and where no node runs until somebody starts one. It is asked
  // as number places().size(). nullptr: there is none.
  [[nodiscard]] virtual const Place* spare() const = 0;
  // A line of agent.h, and what follows the "ok" of its answer. Errc::refused: a "no", with its
  // reason. Errc::io: nobody answers, which is no node's fault. From any thread.
  // Where `can` says "cable", there are two more, which no agent could hear: "unplug" and "plug".
  virtual Result<std::string> ask(std::size_t node, const std::string& line) = 0;
};

struct ClusterOptions {
  std::size_t nodes = 3;
  std::string program;                  // lockstepd
  std::string other_program = {};       // a second one, for upgrades; "": none
  std::vector<std::string> flags;       // of every node
  std::string folder;                   // for logs, and for data where the disks are plain folders
  std::uint64_t disk_bytes = 0;         // of a disk for each; 0: plain folders
  bool rootless = false;                // then plain folders will do, where no disk can be mounted
  bool proxied = false;                 // with faults of messages
  std::uint16_t first_port = 15001;     // processes: HTTP, Raft and agent
  bool spare = true;                    // there is a place for one more node; not for agents
  std::vector<std::string> names = {};  // agents, containers: where they run already
};

// Each node in a network namespace of its own. Precondition: run_isolated().
Result<std::unique_ptr<Cluster>> raise_in_namespaces(const ClusterOptions& options);
// Plain processes on addresses of the loopback interface. Their network cannot be cut.
Result<std::unique_ptr<Cluster>> raise_processes(const ClusterOptions& options);
// Somebody else has started nodes with their agents: the containers of a compose file.
Result<std::unique_ptr<Cluster>> find_agents(const ClusterOptions& options);
// Containers without agents, named as the `docker` command line knows them. Each publishes its port
// 4001 on this machine, always as the same.
Result<std::unique_ptr<Cluster>> find_containers(const ClusterOptions& options);

}  // namespace lockstep::chaos
