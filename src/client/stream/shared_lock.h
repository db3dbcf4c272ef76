// One lock guards what threads share: idle sockets, and what a Cluster knows. It is never held
// during I/O. fork() takes it too, so that a child never inherits it from a thread that it lacks.
#pragma once

#include <mutex>

namespace lockstep::client {

using SharedLock = std::unique_lock<std::mutex>;
SharedLock lock_shared_state();

}  // namespace lockstep::client
