#include "host/server/service_status.h"

namespace lockstep::host {

std::string service_status(const api::NodeSupervisor& supervisor) {
  if (const std::string damage = supervisor.damage(); !damage.empty())
    return "Repairing or migrating the data directory: " + damage;
  if (supervisor.node() == nullptr) return "Waiting for the other nodes";
  const node::NodeStatus status = supervisor.node()->status();
  if (!status.out_of_service.empty()) return "Out of service: " + status.out_of_service;
  if (!status.leader) return "Waiting for a leader";
  if (!status.ready) return "Not ready; GET /readyz gives the reason";
  return *status.leader == status.self ? "Ready, leader"
                                       : "Ready, following " + status.leader->value;
}

}  // namespace lockstep::host
