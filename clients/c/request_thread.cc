#include "request_thread.h"

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "background.h"
#include "client/process_id.h"

namespace lockstep::library {

struct RequestThread::Shared {
  std::mutex mutex;
  std::condition_variable changed;
  Job next;  // It is valid until the thread takes it.
  bool is_closed = false;
};

RequestThread::~RequestThread() {
  if (!shared_ || process_ != client::current_process()) return;
  const BlockedSignals blocked;
  const std::scoped_lock lock(shared_->mutex);
  shared_->is_closed = true;
  shared_->changed.notify_one();
}

std::future<Session::Finished> RequestThread::start(Job job) {
  std::future<Session::Finished> result = job.get_future();
  if (shared_ && process_ == client::current_process()) {
    std::unique_lock lock(shared_->mutex);
    if (!shared_->is_closed) {
      shared_->next = std::move(job);
      lock.unlock();
      shared_->changed.notify_one();
      return result;
    }
  }
  const auto shared = std::make_shared<Shared>();
  shared->next = std::move(job);
  std::thread([shared] { serve(*shared); }).detach();
  shared_ = shared;
  process_ = client::current_process();
  return result;
}

void RequestThread::serve(Shared& shared) {
  while (true) {
    std::unique_lock lock(shared.mutex);
    shared.changed.wait_for(lock, kThreadIdleTime,
                            [&] { return shared.next.valid() || shared.is_closed; });
    if (!shared.next.valid()) {
      shared.is_closed = true;
      return;
    }
    Job job = std::exchange(shared.next, {});
    lock.unlock();
    job();
  }
}

}  // namespace lockstep::library
