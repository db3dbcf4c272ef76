// A private temporary directory of a command. It is removed with its content by the destructor, and
// also if SIGINT, SIGTERM, SIGHUP or SIGPIPE ends the process.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "env/disk.h"

namespace lockstep::host {

class ScratchFolder {
 public:
  // An empty `parent` means $TMPDIR, or /tmp.
  static Result<std::unique_ptr<ScratchFolder>> create(const std::string& parent);
  ~ScratchFolder();
  ScratchFolder(const ScratchFolder&) = delete;
  ScratchFolder& operator=(const ScratchFolder&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  // The text of `error`. If space may be lacking, it adds where, and what to do.
  [[nodiscard]] std::string explain(const Error& error) const;
  [[nodiscard]] env::Disk& disk() { return *disk_; }

 private:
  explicit ScratchFolder(std::string path) : path_(std::move(path)) {}

  const std::string path_;
  std::unique_ptr<env::Disk> disk_;
};

}  // namespace lockstep::host
