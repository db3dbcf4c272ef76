// A temporary directory that stands for the root of a machine's file system.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/host/support/world.h"

namespace lockstep::host {

class FakeRoot {
 public:
  [[nodiscard]] const std::string& path() const { return folder_.path(); }

  // Creates the file at the absolute path `name`, and its directories.
  void put(const std::string& name, const std::string& content) const {
    const std::filesystem::path file = path() + name;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << content;
  }

 private:
  TemporaryFolder folder_;
};

}  // namespace lockstep::host
