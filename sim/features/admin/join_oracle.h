// JoinOracle checks "Joining with authentication" of docs/operations/security.md. A leader adds or
// promotes a member only after that node has shown it a login which its own users file permits for
// the role, or at an operator's request. It refuses no permitted login as unauthorized.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "sim/features/admin/membership_watch.h"
#include "sim/features/admin/users.h"

namespace lockstep::sim {

class JoinOracle {
 public:
  // Precondition: the nodes have users.
  explicit JoinOracle(World& world);

 private:
  // What entitles a node to one of the two steps of a join. Each step uses it up.
  struct Entitlement {
    bool has_login = false;
    unsigned operator_requests = 0;
    bool use();
  };
  // What one node has shown to one leader.
  struct Applicant {
    Entitlement to_enter;
    Entitlement to_vote;
    unsigned wrong_logins = 0;  // Those that were not refused yet.
    std::string last_login = "none";
  };

  void on_ask(const wire::JoinAsk& ask, const NodeId& to);
  void on_refusal(const Machine& leader, const NodeId& to);
  void on_append(const Machine& leader, const MembershipWatch::Change& change);

  World& world_;
  const SimUsers& users_;
  std::map<std::pair<std::size_t, NodeId>, Applicant> applicants_;  // By leader and applicant.
};

}  // namespace lockstep::sim
