// ArchiveService is the target that -archive configures. It runs the archiver's requests on its own
// threads, and adds the archiver's state to /status and /metrics. It outlives the nodes of the
// process. Event-loop thread only.
#pragma once

#include <memory>
#include <string>

#include "api/http/options.h"
#include "host/store/store_threads.h"
#include "node/archive/target.h"

namespace lockstep::host {

class Loop;

class ArchiveService final : public node::ArchiveTarget {
 public:
  // Returns null if `path` is empty. Contacts no server.
  static Result<std::unique_ptr<ArchiveService>> open(Loop& loop, const std::string& path);
  // The destructor cancels the requests in progress, and waits for them to end.
  ArchiveService(Loop& loop, std::unique_ptr<StoreThreads> threads, std::string key_prefix,
                 node::ArchivePolicy settings);

  // Adds to the status sections and metrics that `options` already has.
  void extend(api::HandlerOptions& options) const;

 private:
  [[nodiscard]] Duration lag() const;
  [[nodiscard]] std::string status_json() const;
  void write_metrics(api::MetricsText& out) const;

  Loop& loop_;
  const std::unique_ptr<StoreThreads> threads_;
};

}  // namespace lockstep::host
