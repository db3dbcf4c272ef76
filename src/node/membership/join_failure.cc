#include "node/membership/join_failure.h"

namespace lockstep::node {

std::string explain_missing_reply(const env::Peers& peers, const std::vector<std::string>& asked,
                                  const std::string& advertised) {
  std::string connected;
  std::string errors;
  for (const std::string& address : asked) {
    if (address == advertised) continue;
    const std::string error = peers.connection_error(address);
    std::string& list = error.empty() ? connected : errors;
    if (!list.empty()) list += error.empty() ? ", " : "; ";
    list += error.empty() ? address : error;
  }
  if (connected.empty())
    return errors.empty() ? "-join lists no address other than this node's own" : errors;
  // A member replies on a connection of its own, to the address that this node advertises. If the
  // request got through and nothing came back, that address is the likely fault.
  return "the join request was sent to " + connected +
         ", but no reply arrived. Members reply to this node's advertised Raft address " +
         advertised +
         ": check that they can connect to it (-raft-adv-addr, firewall) and that they do not run "
         "Lockstep 0.1.0 or earlier" +
         (errors.empty() ? "" : "; " + errors);
}

}  // namespace lockstep::node
