// MemoryFiles: the planners of restore/rows/ open their files by path. While this object exists,
// these files are in memory.
#pragma once

#include <string>
#include <vector>

struct sqlite3;
struct sqlite3_vfs;

namespace lockstep::sim {

class MemoryFiles {
 public:
  MemoryFiles();
  ~MemoryFiles();
  MemoryFiles(const MemoryFiles&) = delete;
  MemoryFiles& operator=(const MemoryFiles&) = delete;

  // Returns the path of a copy of the database file `bytes`, with the same schema version.
  std::string add(const std::string& bytes);
  // Returns the present content of such a copy.
  static std::string read(const std::string& path);

 private:
  sqlite3_vfs* usual_;
  std::vector<sqlite3*> open_;
};

}  // namespace lockstep::sim
