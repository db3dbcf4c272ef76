// ReadAheadStore downloads announced objects in parallel, because a restore reads thousands of
// small objects and a remote store takes tens of milliseconds for each. One thread uses it.
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "host/archive/archive_config.h"

namespace lockstep::host {

class ReadAheadStore final : public env::ObjectStore {
 public:
  // The first connection serves the caller, and each other one gets a thread.
  explicit ReadAheadStore(std::vector<ArchiveStore> connections);
  ~ReadAheadStore() override;
  ReadAheadStore(const ReadAheadStore&) = delete;
  ReadAheadStore& operator=(const ReadAheadStore&) = delete;

  // At most restore::kReadAhead objects are kept, and a further one displaces the oldest.
  void prefetch(const std::string& key);

  Status get(const std::string& key, const env::ObjectSink& sink) override;
  Result<env::ObjectInfo> stat(const std::string& key) override { return own().stat(key); }
  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    return own().list(prefix, after, visit);
  }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return own().describe(key);
  }
  // These two fail.
  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override;
  Status remove(const std::string& key) override;

 private:
  struct Download {
    std::string key;
    bool has_begun = false;
    std::optional<Result<std::string>> bytes = {};
  };

  [[nodiscard]] env::ObjectStore& own() const { return connections_.front().objects(); }
  void serve(env::ObjectStore& connection, const std::stop_token& stop);

  std::vector<ArchiveStore> connections_;
  std::mutex mutex_;  // Guards the downloads.
  std::deque<std::shared_ptr<Download>> downloads_;
  std::condition_variable_any announced_;
  std::condition_variable finished_;
  std::vector<std::jthread> threads_;
};

}  // namespace lockstep::host
