// The JSON file that -archive and `lockstep restore` take
// (docs/operations/point-in-time-recovery.md).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "host/store/store_config.h"
#include "node/archive/target.h"

namespace lockstep::host {

// The objects below one prefix of an ObjectStore. Its calls block; one thread uses it at a time.
class ArchiveStore {
 public:
  explicit ArchiveStore(StoreLocation location);

  [[nodiscard]] env::ObjectStore& objects() const { return *store_; }
  // It ends with a slash.
  [[nodiscard]] const std::string& prefix() const { return prefix_; }

  Status put(const std::string& name, const std::string& bytes);
  Result<std::string> get(const std::string& name);
  Result<std::vector<std::string>> list(const std::string& prefix);
  Status remove(const std::string& name) { return store_->remove(prefix_ + name); }
  // Any thread.
  void cancel() { store_->cancel(); }
  [[nodiscard]] std::string describe() const { return store_->describe(prefix_); }

 private:
  std::unique_ptr<RealStore> store_;
  std::string prefix_;
};

struct ArchiveConfig {
  node::ArchivePolicy policy;
  std::vector<ArchiveStore> stores;  // Separate connections to the same place.
};

// Contacts no server. An error names the file and the key, and never quotes a value.
Result<ArchiveConfig> read_archive_config(const std::string& path, StoreAccess access,
                                          std::size_t connections);

}  // namespace lockstep::host
