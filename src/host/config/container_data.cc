#include "host/config/container_data.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "host/os/mounts.h"

namespace lockstep::host {
namespace {

constexpr const char* kLockstepData = "/lockstep/file/data";
constexpr const char* kRqliteVolume = "/rqlite/file";
constexpr const char* kRqliteData = "/rqlite/file/data";

// A directory that cannot be read counts as holding data: the start then fails with its name, and
// does not go on with an empty database somewhere else.
bool holds_data(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error))
    if (entry->path().filename() != "lost+found") return true;
  return error && error != std::errc::no_such_file_or_directory;
}

}  // namespace

DefaultDataDirectory default_data_directory(const std::string& prefix) {
  const bool has_rqlite_volume =
      holds_data(prefix + kRqliteData) ||
      std::ranges::any_of(read_mounts(prefix), [](const Mount& mount) {
        return mount.point == kRqliteVolume || mount.point == kRqliteData;
      });
  if (holds_data(prefix + kLockstepData)) {
    if (!has_rqlite_volume) return {.path = kLockstepData, .warning = {}};
    return {.path = kLockstepData,
            .warning = std::string("using ") + kLockstepData + ", which already holds data; " +
                       kRqliteData + " is ignored. Set DATA_DIR to choose the data directory"};
  }
  // An rqlite data directory that was mounted one level too high must be refused, too.
  std::error_code error;
  if (!holds_data(prefix + kRqliteData) &&
      std::filesystem::exists(prefix + kRqliteVolume + "/raft.db", error))
    return {.path = kRqliteVolume, .warning = {}};
  return {.path = has_rqlite_volume ? kRqliteData : kLockstepData, .warning = {}};
}

}  // namespace lockstep::host
