#include "open_sessions.h"

#include <exception>
#include <set>
#include <vector>

#include "background.h"
#include "process.h"
#include "session.h"

namespace lockstep::library {
namespace {

constexpr Duration kExitWait = seconds(1);

// The set needs the lock of process.h, and is never destroyed.
std::set<std::shared_ptr<Session>>& open_sessions() {
  static auto& sessions = *new std::set<std::shared_ptr<Session>>;
  return sessions;
}

// This runs after the program's own exit handlers, which may still commit. Without the rollback,
// every writer would wait for the server's idle timeout.
[[gnu::destructor]] void roll_back_at_exit() try {
  const auto deadline = std::chrono::steady_clock::now() + kExitWait;
  auto lock = try_lock_process();
  // A signal handler may have called exit() while its own thread holds the lock.
  while (!lock && !lock.try_lock()) {
    if (std::chrono::steady_clock::now() > deadline) return;
    std::this_thread::sleep_for(milliseconds(1));
  }
  std::vector<std::future<void>> rollbacks;
  for (const std::shared_ptr<Session>& session : open_sessions())
    if (session->needs_rollback_at_exit())
      rollbacks.push_back(in_background([session] { session->end_at_exit(); }));
  lock.unlock();
  for (const auto& rollback : rollbacks) rollback.wait_until(deadline);
} catch (const std::exception&) {
  // Without memory or threads, the idle timeout ends the transactions.
}

}  // namespace

void add_session(const std::shared_ptr<Session>& session) {
  const auto lock = lock_process();
  open_sessions().insert(session);
}

void remove_session(const std::shared_ptr<Session>& session) {
  const auto lock = lock_process();
  open_sessions().erase(session);
}

}  // namespace lockstep::library
