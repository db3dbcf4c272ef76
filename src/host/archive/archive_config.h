// The JSON file that -archive and `lockstep restore` take
// (docs/operations/archive.md).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "host/store/store_config.h"
#include "node/archive/target.h"

namespace lockstep::host {

// A connection to the store of an archive, and the prefix of its keys.
class ArchiveStore {
 public:
  explicit ArchiveStore(StoreLocation location);

  [[nodiscard]] env::ObjectStore& objects() const { return *store_; }
  // It ends with a slash.
  [[nodiscard]] const std::string& prefix() const { return prefix_; }

  // Gives up the connection. No other call may follow.
  std::unique_ptr<RealStore> release() { return std::move(store_); }
  // Any thread.
  void cancel() { store_->cancel(); }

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
