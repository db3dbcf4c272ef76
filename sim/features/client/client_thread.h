// ClientThread is a thread of an application. It runs blocking code on a fiber, and its waits pass
// in virtual time.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "env/turns.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/fiber.h"

namespace lockstep::sim::real_client {

class ClientThread {
 public:
  enum class Interruption : std::uint8_t {
    none,
    stop,     // The call's `stop` is set, as by sqlite3_interrupt() or Ctrl-C.
    abandon,  // The wait throws Abandoned, as if a handler of the program had jumped out of it.
  };
  struct Abandoned {};

  explicit ClientThread(EventQueue& queue) : queue_(queue) {}
  // Unwinds the stack of work that has not ended, which therefore must not wait in a destructor.
  ~ClientThread();
  ClientThread(const ClientThread&) = delete;
  ClientThread& operator=(const ClientThread&) = delete;

  // Returns null outside the work of a thread.
  static ClientThread* current();

  [[nodiscard]] bool is_idle() const { return fiber_.idle(); }
  // These two are for events of the queue. Precondition of start(): is_idle().
  void start(env::Task work);
  void wake();

  // The rest is for the thread's own work. wait() also returns at wake() and at an interruption.
  void wait(TimePoint deadline);
  void sleep(Duration span);
  void interrupt_after(Duration delay, Interruption kind);
  void clear_interruption();
  [[nodiscard]] bool is_stopped() const { return interruption_ == Interruption::stop; }

 private:
  struct Destroyed {};

  EventQueue& queue_;
  env::Task work_;
  Fiber fiber_;
  EventQueue::Id interruption_timer_;
  Interruption interruption_ = Interruption::none;
  bool is_destroyed_ = false;
};

}  // namespace lockstep::sim::real_client
