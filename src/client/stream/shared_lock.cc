#include "client/stream/shared_lock.h"

#include <pthread.h>

namespace lockstep::client {

SharedLock lock_shared_state() {
  static std::mutex mutex;
  [[maybe_unused]] static const int registered =
      ::pthread_atfork([] { mutex.lock(); }, [] { mutex.unlock(); }, [] { mutex.unlock(); });
  return SharedLock(mutex);
}

}  // namespace lockstep::client
