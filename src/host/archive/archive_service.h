// ArchiveService is the target that -archive configures. It runs the archiver's requests on its own
// threads, and adds the archiver's state to /status and /metrics. It outlives the nodes of the
// process. Event-loop thread only.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "api/http/options.h"
#include "env/turns.h"
#include "host/archive/archive_config.h"
#include "node/archive/target.h"

namespace lockstep::host {

class Loop;

class ArchiveService final : public node::ArchiveTarget {
 public:
  // Returns null if `path` is empty. Contacts no server.
  static Result<std::unique_ptr<ArchiveService>> open(Loop& loop, const std::string& path);
  ArchiveService(Loop& loop, ArchiveConfig config);
  // Cancels the requests in progress, and waits for them to end.
  ~ArchiveService() override;
  ArchiveService(const ArchiveService&) = delete;
  ArchiveService& operator=(const ArchiveService&) = delete;

  // Adds to the status sections and metrics that `options` already has.
  void extend(api::HandlerOptions& options) const;

  void put(std::string name, Content content, std::function<void(Status)> done) override;
  void list(std::string prefix, std::function<void(Names)> done) override;
  void get(std::string name, std::function<void(Result<std::string>)> done) override;
  void remove(std::string name, std::function<void(Status)> done) override;

 private:
  // Returns the task that reports its result.
  using Request = std::move_only_function<env::Task(ArchiveStore&)>;

  template <class Response, class Work>
  void submit(Work work, std::function<void(Response)> done);
  void serve(ArchiveStore& store);
  [[nodiscard]] Duration lag() const;
  [[nodiscard]] std::string status_json() const;
  void write_metrics(api::MetricsText& out) const;

  Loop& loop_;
  std::vector<ArchiveStore> stores_;  // One for each thread.
  const std::string description_;
  std::mutex mutex_;  // Guards the next two.
  std::deque<Request> waiting_;
  bool stopping_ = false;
  std::condition_variable wake_;
  std::vector<std::thread> threads_;
};

}  // namespace lockstep::host
