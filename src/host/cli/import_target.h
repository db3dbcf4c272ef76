// ImportTarget: a data folder that is being made. Everything stands in a folder within it until it
// is complete, and then moves up, the manifest last: so whatever cuts it short leaves a folder that
// no node takes for its own (storage/inventory.h), and the same import may begin again.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "host/disk/posix_disk.h"

namespace lockstep::host {

class ImportTarget {
 public:
  // Creates `path` and missing parents, or takes an empty folder, or one that an import left.
  // Errc::refused: there is something in it. Errc::busy: another import is at work there.
  static Result<std::unique_ptr<ImportTarget>> begin(const std::string& path);
  // Without finish() nothing is left of it; after one that failed, what the next import removes.
  ~ImportTarget();
  ImportTarget(const ImportTarget&) = delete;
  ImportTarget& operator=(const ImportTarget&) = delete;

  [[nodiscard]] PosixDisk& disk() { return *disk_; }
  // Success: it is a data folder, durably. Precondition: no file of disk() is open any more.
  Status finish();

 private:
  ImportTarget(std::string path, bool is_new, int dir_fd);
  const std::string path_;
  const std::string within_;
  const bool is_new_;
  bool moves_ = false;  // finish() has begun to
  std::unique_ptr<PosixDisk> disk_;
};

}  // namespace lockstep::host
