// FileClaims: the files of one folder on which this process holds advisory locks against others.
//
// Locks of open file descriptions (F_OFD_SETLK), which those of other processes respect, SQLite's
// among them, and which do not end when some other descriptor of the same file is closed, as a
// process's own would.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/disk.h"

namespace lockstep::host {

// Any thread.
class FileClaims {
 public:
  FileClaims() = default;
  ~FileClaims();
  FileClaims(const FileClaims&) = delete;
  FileClaims& operator=(const FileClaims&) = delete;

  // See env::Disk::claim(). `folder` is for messages. Claiming once more changes nothing.
  Status take(int dir_fd, const std::string& folder, const std::string& name, env::ByteRange range);
  // What is claimed goes by another name, or is gone: the claim follows it, or ends.
  void renamed(const std::string& from, const std::string& to);
  void removed(const std::string& name);

 private:
  std::mutex mutex_;
  std::map<std::string, int> claimed_;  // descriptors by name
};

}  // namespace lockstep::host
