#include "open_sessions.h"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <exception>
#include <mutex>
#include <set>
#include <vector>

#include "background.h"
#include "process.h"
#include "session.h"

namespace lockstep::library {
namespace {

constexpr Duration kExitWait = seconds(1);
// A node closes a stream after 10 idle minutes. When too many have TEMP objects, it also closes the
// one that has been idle the longest, which should be that of a process that was killed.
constexpr Duration kKeepAliveInterval = seconds(5);

// A request that real time has caused would keep a run of `lockstep-sim test` from repeating.
const bool is_simulated = ::secure_getenv("LOCKSTEP_SIM_START") != nullptr;
// The process in which the thread for keep-alives is running.
std::atomic<pid_t> keeping_process = 0;
std::atomic<bool> has_new_objects = false;
// fork() takes this too, so that a child never inherits a session in the middle of a keep-alive.
std::mutex keep_alive_mutex;

// The set needs the lock of process.h, and is never destroyed.
std::set<std::shared_ptr<Session>>& open_sessions() {
  static auto& sessions = *new std::set<std::shared_ptr<Session>>;
  return sessions;
}

std::set<std::shared_ptr<Session>> copy_open_sessions() {
  const auto lock = lock_process();
  return open_sessions();
}

// Returns whether any session has TEMP objects.
bool send_keep_alives() try {
  bool has_objects = false;
  for (const std::shared_ptr<Session>& session : copy_open_sessions()) {
    const std::scoped_lock lock(keep_alive_mutex);
    has_objects = session->keep_objects_alive(kKeepAliveInterval) || has_objects;
  }
  return has_objects;
} catch (const std::exception&) {
  return true;  // The next round may have enough memory.
}

void keep_alive_while_needed() {
  // This handler is registered last, so fork() takes its mutex before the library's others.
  [[maybe_unused]] static const int registered =
      ::pthread_atfork([] { keep_alive_mutex.lock(); }, [] { keep_alive_mutex.unlock(); },
                       [] { keep_alive_mutex.unlock(); });
  while (true) {
    std::this_thread::sleep_for(kKeepAliveInterval);
    has_new_objects = false;
    if (send_keep_alives()) continue;
    keeping_process = 0;
    // A session may have made objects since its turn, and seen this thread still running.
    if (!has_new_objects || keeping_process.exchange(::getpid()) == ::getpid()) return;
  }
}

// This runs after the program's own exit handlers, which may still commit. Without it, every writer
// would wait for the server's idle timeout, and the TEMP objects would crowd out those of others.
[[gnu::destructor]] void end_sessions_at_exit() try {
  const auto deadline = std::chrono::steady_clock::now() + kExitWait;
  auto lock = try_lock_process();
  // A signal handler may have called exit() while its own thread holds the lock.
  while (!lock && !lock.try_lock()) {
    if (std::chrono::steady_clock::now() > deadline) return;
    std::this_thread::sleep_for(milliseconds(1));
  }
  std::vector<std::future<void>> ends;
  for (const std::shared_ptr<Session>& session : open_sessions()) {
    if (!session->needs_end_at_exit()) continue;
    ends.push_back(in_background(
        [session, exiting = std::this_thread::get_id()] { session->end_at_exit(exiting); }));
  }
  lock.unlock();
  for (const auto& end : ends) end.wait_until(deadline);
} catch (const std::exception&) {
  // Without memory or threads, the server's idle timeouts end the streams.
}

}  // namespace

void add_session(const std::shared_ptr<Session>& session) {
  const BlockedSignals blocked;
  const auto lock = lock_process();
  open_sessions().insert(session);
}

void remove_session(const std::shared_ptr<Session>& session) {
  const BlockedSignals blocked;
  const auto lock = lock_process();
  open_sessions().erase(session);
}

void start_keep_alives() try {
  has_new_objects = true;
  if (!is_simulated && keeping_process.exchange(::getpid()) != ::getpid())
    in_background(keep_alive_while_needed);
} catch (const std::exception&) {
  keeping_process = 0;
}

}  // namespace lockstep::library
