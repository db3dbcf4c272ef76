#include "host/disk/folder_facts.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>

#include "sql/image.h"
#include "storage/log/segment.h"

namespace lockstep::host {

api::FolderFacts look_at_folder(const std::string& path) {
  api::FolderFacts facts;
  if (struct statvfs disk{}; ::statvfs(path.c_str(), &disk) == 0) {
    facts.disk_free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize;
    facts.disk_size_bytes = std::uint64_t{disk.f_blocks} * disk.f_frsize;
  }
  std::error_code problem;
  for (std::filesystem::directory_iterator it(path, problem), end; !problem && it != end;
       it.increment(problem)) {
    struct stat info{};
    if (::stat(it->path().c_str(), &info) != 0 || !S_ISREG(info.st_mode)) continue;
    const std::string name = it->path().filename();
    const auto bytes = static_cast<std::uint64_t>(info.st_size);
    facts.bytes += bytes;
    if (storage::segment_sequence(name)) facts.log_bytes += bytes;
    if (name == sql::kMainName) facts.main_bytes = bytes;
    if (name != sql::kMainName && name != sql::kWalName) continue;
    const WallTime modified{info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1'000'000};
    facts.modified = std::max(facts.modified, modified);
  }
  return facts;
}

}  // namespace lockstep::host
