// All that the stream client (client/stream/) takes from outside: connections, time, random numbers
// and its process. Programs use system_platform(). The simulator has its own Platform, on which the
// same client runs in virtual time.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/time.h"
#include "client/http.h"

namespace lockstep::client {

class Waiter;

// A kept-alive connection to a node. The functions are those of HttpConnection.
class Transport {
 public:
  virtual ~Transport() = default;

  [[nodiscard]] virtual bool usable() = 0;
  [[nodiscard]] virtual bool was_left_usable() const = 0;
  virtual Result<Answer> exchange(const Request& request, const Patience& patience,
                                  const Receiver& receiver) = 0;
};

// Any thread may use it. A `stop` is that of Patience, where -1 never cancels.
class Platform {
 public:
  // Works like HttpConnection::open(). If the address refuses the connection, the error's text ends
  // with that of ECONNREFUSED.
  virtual Result<std::unique_ptr<Transport>> connect(const HostPort& address,
                                                     const Patience& patience,
                                                     std::shared_ptr<const tls::Context> tls) = 0;

  // The clock is monotonic.
  [[nodiscard]] virtual TimePoint now() = 0;
  // Returns early once `stop` is set. Precondition: `span` is positive.
  virtual void sleep(Duration span, int stop) = 0;
  [[nodiscard]] virtual bool is_stopped(int stop) = 0;

  // No other process gets the same bits, not even a forked one.
  [[nodiscard]] virtual std::array<std::uint64_t, 2> random_bits() = 0;
  // It changes in the child of a fork().
  [[nodiscard]] virtual std::int64_t process_id() = 0;
  // Returns the calling thread's waiter, or null.
  [[nodiscard]] virtual Waiter* waiter() = 0;

  // One lock guards what threads share: idle connections, and what a Cluster knows. It is never
  // held during connect(), sleep() or an exchange. Take it with SharedLock.
  virtual void lock() = 0;
  virtual void unlock() = 0;

 protected:
  ~Platform() = default;
};

// Returns the operating system's platform, which is never destroyed. The first call makes fork()
// take its lock, so that a child never inherits that from a thread which it lacks.
Platform& system_platform();

// Holds the platform's lock from its construction, except between unlock() and lock().
class SharedLock {
 public:
  explicit SharedLock(Platform& platform) : platform_(platform) { lock(); }
  ~SharedLock() { unlock(); }
  SharedLock(const SharedLock&) = delete;
  SharedLock& operator=(const SharedLock&) = delete;

  void lock() {
    platform_.lock();
    is_held_ = true;
  }
  void unlock() {
    if (std::exchange(is_held_, false)) platform_.unlock();
  }

 private:
  Platform& platform_;
  bool is_held_ = false;
};

}  // namespace lockstep::client
