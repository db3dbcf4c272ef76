// A real disk on which, while it is full, no file can be given a certain name.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "env/disk.h"

namespace lockstep::host {

class FillableDisk final : public env::Disk {
 public:
  FillableDisk(std::unique_ptr<env::Disk> real, std::string name)
      : real_(std::move(real)), name_(std::move(name)) {}

  Result<std::unique_ptr<env::File>> open(std::string_view name, env::OpenMode mode) override {
    return real_->open(name, mode);
  }
  Status remove(std::string_view name) override { return real_->remove(name); }
  Status rename(std::string_view from, std::string_view to) override {
    if (full && to == name_) return fail(Errc::no_space, "no space");
    return real_->rename(from, to);
  }
  Status sync_dir() override { return real_->sync_dir(); }
  Status claim(std::string_view name, env::ByteRange range) override {
    return real_->claim(name, range);
  }
  Result<std::vector<std::string>> list() override { return real_->list(); }
  std::optional<Space> space() override { return real_->space(); }

  std::atomic<bool> full = false;

 private:
  const std::unique_ptr<env::Disk> real_;
  const std::string name_;
};

}  // namespace lockstep::host
