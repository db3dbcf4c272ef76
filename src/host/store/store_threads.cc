#include "host/store/store_threads.h"

#include <utility>

#include "host/runtime/loop.h"
#include "host/store/spool_file.h"

namespace lockstep::host {

StoreThreads::StoreThreads(Loop& loop, std::vector<std::unique_ptr<RealStore>> stores,
                           std::string data_directory)
    : loop_(loop), stores_(std::move(stores)), data_directory_(std::move(data_directory)) {
  for (const auto& store : stores_) threads_.emplace_back([this, &store] { serve(*store); });
}

StoreThreads::~StoreThreads() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  cancel();
  for (std::thread& thread : threads_) thread.join();
}

void StoreThreads::cancel() {
  for (const auto& store : stores_) store->cancel();
}

void StoreThreads::run(Job job) {
  auto finish = alive_.guard([this](env::Task then) {
    loop_.begin_turn();
    --jobs_;
    then();
  });
  const std::lock_guard lock(mutex_);
  waiting_.emplace_back([job = std::move(job), finish](env::ObjectStore& store) mutable {
    return env::Task([finish, then = job(store)]() mutable { finish(std::move(then)); });
  });
  ++jobs_;
  wake_.notify_one();
}

std::shared_ptr<env::ScratchFile> StoreThreads::scratch() {
  return std::make_shared<SpoolFile>(data_directory_);
}

void StoreThreads::serve(RealStore& store) {
  while (true) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return;
    Job job = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    env::Task then = job(store);
    job = nullptr;
    loop_.post_from_any_thread(std::move(then));
  }
}

}  // namespace lockstep::host
