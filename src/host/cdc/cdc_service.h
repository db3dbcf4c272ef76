// CdcService holds what -cdc-config sets up, and sends the webhook's batches on a thread of its
// own: by HTTP POST, or as lines on standard output.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "host/cdc/cdc_config.h"
#include "host/cdc/webhook_client.h"

namespace lockstep::host {

class Loop;

class CdcService {
 public:
  // Returns null if `flag` is empty. `loop` outlives the service, and the service every node.
  static Result<std::unique_ptr<CdcService>> open(Loop& loop, const std::string& flag);
  // Cancels a transmission that is under way.
  ~CdcService();
  CdcService(const CdcService&) = delete;
  CdcService& operator=(const CdcService&) = delete;

  [[nodiscard]] const std::shared_ptr<api::ChangeService>& shared() const {
    return config_.service;
  }

 private:
  struct Job {
    std::shared_ptr<const std::string> body;
    api::ChangeService::SentFn sent;
  };

  CdcService(Loop& loop, CdcConfig config);
  void submit(Job job);
  void work();
  api::WebhookReply deliver(const std::string& body);
  Status print(const std::string& body);
  bool is_closing();

  Loop& loop_;
  const CdcConfig config_;
  std::unique_ptr<WebhookClient> webhook_;  // Null unless the endpoint is a URL.
  std::mutex mutex_;
  std::condition_variable changed_;
  // A node sends one batch at a time. A reopened node replaces the job of its predecessor.
  std::optional<Job> job_;
  bool is_closing_ = false;
  std::thread thread_;
};

}  // namespace lockstep::host
