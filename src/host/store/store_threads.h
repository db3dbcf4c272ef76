// StoreThreads is the server's env::StoreWorkers: one thread for each connection to a store.
// Event-loop thread only.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "host/store/store_config.h"
#include "node/common/lifeline.h"

namespace lockstep::host {

class Loop;

class StoreThreads final : public env::StoreWorkers {
 public:
  // `stores` is not empty. Scratch files are created in `data_directory`.
  StoreThreads(Loop& loop, std::vector<std::unique_ptr<RealStore>> stores,
               std::string data_directory);
  // Cancels the requests in progress, and waits for their jobs. No further task of a job runs.
  ~StoreThreads() override;
  StoreThreads(const StoreThreads&) = delete;
  StoreThreads& operator=(const StoreThreads&) = delete;

  void run(Job job) override;
  [[nodiscard]] std::size_t jobs() const override { return jobs_; }
  std::shared_ptr<env::ScratchFile> scratch() override;
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return stores_.front()->describe(key);
  }
  // Makes the current requests and all later ones fail with Errc::cancelled.
  void cancel();

 private:
  void serve(RealStore& store);

  Loop& loop_;
  const std::vector<std::unique_ptr<RealStore>> stores_;
  const std::string data_directory_;
  std::size_t jobs_ = 0;
  std::mutex mutex_;  // Guards the next two.
  std::deque<Job> waiting_;
  bool stopping_ = false;
  std::condition_variable wake_;
  std::vector<std::thread> threads_;
  node::Lifeline alive_;
};

}  // namespace lockstep::host
