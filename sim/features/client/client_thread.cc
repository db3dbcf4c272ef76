#include "sim/features/client/client_thread.h"

#include <utility>

#include "base/check.h"

namespace lockstep::sim::real_client {
namespace {

ClientThread* running_thread = nullptr;

}  // namespace

ClientThread::~ClientThread() {
  is_destroyed_ = true;
  wake();
}

ClientThread* ClientThread::current() {
  return running_thread;
}

void ClientThread::start(env::Task work) {
  work_ = [work = std::move(work)]() mutable {
    try {
      work();
    } catch (const Destroyed&) {
      // The run is over, and the fiber is idle again.
    }
  };
  CHECK(std::exchange(running_thread, this) == nullptr);
  fiber_.start(work_);
  running_thread = nullptr;
}

void ClientThread::wake() {
  if (is_idle()) return;
  CHECK(std::exchange(running_thread, this) == nullptr);
  fiber_.resume();
  running_thread = nullptr;
}

void ClientThread::wait(TimePoint deadline) {
  CHECK(running_thread == this);
  const EventQueue::Id timer = queue_.at(deadline, [this] { wake(); });
  Fiber::pause({});
  queue_.cancel(timer);
  if (is_destroyed_) throw Destroyed{};
  if (interruption_ != Interruption::abandon) return;
  interruption_ = Interruption::none;
  throw Abandoned{};
}

void ClientThread::sleep(Duration span) {
  for (const TimePoint end = queue_.now() + span; queue_.now() < end;) wait(end);
}

void ClientThread::interrupt_after(Duration delay, Interruption kind) {
  interruption_timer_ = queue_.after(delay, [this, kind] {
    interruption_ = kind;
    wake();
  });
}

void ClientThread::clear_interruption() {
  queue_.cancel(interruption_timer_);
  interruption_ = Interruption::none;
}

}  // namespace lockstep::sim::real_client
