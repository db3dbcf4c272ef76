// Isolation: namespaces in which a whole cluster lives and dies. Its processes, network, rules and
// mounts are nobody else's, and the kernel clears them away with the last process, however that
// ended: there is nothing to clean up, and nothing that could be left. Works for root, and for
// others where the machine lets users have namespaces (they cannot mount disks).
#pragma once

#include <functional>
#include <string>

#include "base/result.h"

namespace lockstep::chaos {

// Runs `work` as the first process of new namespaces and returns its exit code; if this process
// ends first, so does everything in them. Precondition: no other thread runs. Errc::io: this
// machine does not allow it.
Result<int> run_isolated(const std::function<int()>& work);

// In the calling process, a child of `work`: a network and host name of its own.
Status own_network(const std::string& host_name);

}  // namespace lockstep::chaos
