#include "host/config/data_directory_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "host/disk/posix_disk.h"
#include "host/os/address.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/vote_file.h"

namespace lockstep::host {
namespace {

namespace fs = std::filesystem;

bool has_file(const fs::path& directory, std::string_view name) {
  std::error_code error;
  return fs::is_regular_file(directory / name, error);
}

// An interrupted first start leaves the lock file and raft/ behind. A path that cannot be listed
// for another reason than its absence passes too, because open_data_folder() reports it better.
bool is_prepared(const fs::path& directory) {
  std::error_code error;
  for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name != "lost+found" && name != "raft" && name != kLockName) return false;
  }
  return error != std::errc::no_such_file_or_directory;
}

// systemd and Docker take the rest of a line in an environment file as it is.
std::string_view doubt_about_name(std::string_view path) {
  if (std::ranges::any_of(path, [](unsigned char each) { return each < ' '; }))
    return "its name has a control character, such as the end of a Windows line";
  if (path.starts_with('#') || path.contains(" #") || path.contains(" ;"))
    return "its name seems to include a comment, which needs a line of its own";
  if (path.starts_with(' ') || path.ends_with(' ')) return "its name begins or ends with a space";
  if (path.starts_with('"') || path.starts_with('\'') || path.starts_with("\u201c"))
    return "its name includes the quotes";
  if (path.starts_with('~') || path.starts_with('$') || path.contains("/$") || path.contains("${"))
    return "its name has a ~ or a variable that was not expanded";
  if (path.starts_with("\u2013") || path.starts_with("\u2014") || path.contains(" -") ||
      path.substr(0, path.find('/')).contains('='))
    return "its name looks like a flag or a setting";
  const std::size_t port = path.find_last_not_of("0123456789");
  if (path.contains("://") || (!path.contains('/') && port < path.size() - 1 && path[port] == ':'))
    return "its name looks like an address; separate the addresses of a list with commas";
  for (const std::string_view command : {"help", "version", "status", "start", "stop"})
    if (path == command) return "its name looks like a command; lockstepd -h lists the commands";
  return {};
}

}  // namespace

bool holds_node(const std::string& directory) {
  return !directory.empty() && has_file(directory, storage::kManifestName) &&
         (has_file(directory, storage::VoteFile::kName) || has_file(directory, "db.sqlite"));
}

Status check_data_directory(const std::string& directory, const std::string& doubt,
                            std::vector<std::string> usual_places) {
  // A directory that has lost some of a node's files gets a more precise error when it is opened.
  if (has_file(directory, storage::kManifestName) ||
      has_file(directory, storage::VoteFile::kName) || is_prepared(directory))
    return {};
  std::string reason = doubt.empty() ? std::string(doubt_about_name(directory)) : doubt;
  std::error_code error;
  const fs::path path = fs::absolute(directory, error);
  usual_places.push_back(path / "data");
  usual_places.push_back((path / "..").lexically_normal());
  if (const auto other = std::ranges::find_if(usual_places, holds_node);
      reason.empty() && other != usual_places.end())
    reason = "a node's data is in " + *other;
  if (reason.empty()) return {};
  return fail(Errc::invalid,
              fmt::format("data directory {} would start an empty node, but {}. Nothing was "
                          "changed. Correct the setting or, if it is intended, create that "
                          "directory empty first",
                          without_credentials(directory), reason));
}

}  // namespace lockstep::host
