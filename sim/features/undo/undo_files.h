// MemoryUndoFiles gives an undo its files in memory. A file is either on a simulated disk or in
// SQLite's memory, and moves there when the undo asks for a handle or for a path.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "restore/undo/undo_host.h"
#include "sim/features/undo/memory_files.h"
#include "sim/machine/disk/disk.h"

namespace lockstep::sim {

class MemoryUndoFiles final : public restore::UndoFiles {
 public:
  Result<std::unique_ptr<env::File>> open(const std::string& name) override;
  std::string path_of(const std::string& name) override;
  Result<std::string> keep(const std::string& name, const std::string& suffix) override;
  std::string output_path(const std::string& name) override { return name; }
  Status write_output(const std::string& path,
                      const std::function<Status(env::File&)>& fill) override;
  std::string explain(const Error& error) override { return error.text; }

 private:
  SimDisk disk_{Rng(0)};
  MemoryFiles databases_;
  std::map<std::string, std::string> paths_;  // Of the files that are in `databases_`, by name.
};

// Precondition: the file can be read.
std::string whole_file(env::File& file);

}  // namespace lockstep::sim
