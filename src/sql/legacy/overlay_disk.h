// A copy-on-write view of a directory. It starts with the directory's files and never changes them:
// written blocks go to nameless temporary files in that directory, and are lost when the view is
// destroyed. Nothing is ever synced. One thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "env/disk.h"

namespace lockstep::sql {

class OverlayDisk final : public env::Disk {
 public:
  // `base` outlives the view and its files, and does not change meanwhile.
  static Result<std::unique_ptr<OverlayDisk>> over(env::Disk& base);

  Result<std::unique_ptr<env::File>> open(std::string_view name, env::OpenMode mode) override;
  Status remove(std::string_view name) override;
  Status rename(std::string_view from, std::string_view to) override;
  Status sync_dir() override { return {}; }
  Result<std::vector<std::string>> list() override;

 private:
  class Content;
  class Handle;
  explicit OverlayDisk(env::Disk& base) : base_(base) {}

  env::Disk& base_;
  std::map<std::string, std::shared_ptr<Content>, std::less<>> files_;
};

}  // namespace lockstep::sql
