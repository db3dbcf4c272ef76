// Decides when the program's code may run during a request, which is only while the request waits
// for the network. At other times, the request blocks signals and holds the session's mutex.
//
// So a busy handler or a signal handler never meets a lock of the library, and may use the
// connection or leave with longjmp(). Nothing tells these two cases apart, so the session's next
// request abandons the waiting one. If the handler returns after all, the wait throws Abandoned.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <csignal>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "client/waiter.h"
#include "outage.h"
#include "outage_probe.h"

namespace lockstep::library {

inline constexpr Duration kBusyInterval = milliseconds(2);

// Calls the program's busy handler, and returns how long to wait before the next call.
using BusyCall = std::function<Duration()>;

class RequestWaiter final : public client::Waiter {
 public:
  // This is no std::exception, so that only the session catches it.
  struct Abandoned {};
  // The request runs during the life of this object.
  class Scope {
   public:
    explicit Scope(RequestWaiter& waiter);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    RequestWaiter& waiter_;
    int cancel_state_ = 0;
  };

  // `busy` may be empty. It is called in every wait after the first failed attempt or probe.
  RequestWaiter(std::mutex& mutex, Outage& outage, BusyCall busy);

  // Lets the request notice an outage before its first attempt has failed.
  void probe_when_slow(client::Cluster& cluster);
  // Has the node end the request, and closes its sockets. The caller is another request that holds
  // the mutex.
  void abandon();
  [[nodiscard]] std::thread::id thread() const { return thread_; }
  void note_end(const Verdict& verdict, bool uses_data) { watch_.note_end(verdict, uses_data); }

  int poll(std::span<pollfd> entries, int timeout_ms) override;
  void note_probe(const HostPort& address) override { watch_.note_probe(address); }
  void note_statements() override { watch_.note_statements(); }
  void note_response() override { watch_.note_response(); }
  void note_network_error(const std::string& cause) override { watch_.note_network_error(cause); }
  void note_failed_attempt(const std::string& cause) override { watch_.note_failed_attempt(cause); }

 private:
  void enter();
  void leave();
  void resume();

  std::unique_lock<std::mutex> lock_;
  OutageWatch watch_;
  std::optional<OutageProbe> probe_;
  const BusyCall busy_;
  Duration busy_pause_ = kBusyInterval;
  const std::thread::id thread_ = std::this_thread::get_id();
  const pid_t process_;
  sigset_t signal_mask_{};  // The program's.
  std::atomic<bool> is_abandoned_ = false;
};

}  // namespace lockstep::library
