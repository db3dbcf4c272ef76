#include "host/os/mounts.h"

#include <charconv>
#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>

namespace lockstep::host {
namespace {

// The kernel writes a space, tab, newline or backslash as a backslash and three octal digits.
std::string unescape_mount_path(std::string_view text) {
  std::string path;
  while (!text.empty()) {
    unsigned char code = 0;
    const bool is_escape = text.size() >= 4 && text.front() == '\\' &&
                           std::from_chars(&text[1], &text[1] + 3, code, 8).ptr == &text[1] + 3;
    path += is_escape ? static_cast<char>(code) : text.front();
    text.remove_prefix(is_escape ? 4 : 1);
  }
  return path;
}

}  // namespace

std::vector<Mount> read_mounts(const std::string& prefix) {
  std::vector<Mount> mounts;
  std::ifstream file(prefix + "/proc/self/mountinfo");
  // ID PARENT DEVICE ROOT POINT OPTIONS [TAG...] - TYPE SOURCE OPTIONS
  for (std::string line; std::getline(file, line);) {
    const std::size_t separator = line.find(" - ");
    if (separator == std::string::npos) continue;
    Mount mount;
    std::string skipped;
    std::istringstream(line) >> skipped >> skipped >> skipped >> mount.root >> mount.point;
    std::istringstream(line.substr(separator + 3)) >> mount.type;
    mount.options = line.substr(line.rfind(' ') + 1);
    mount.root = unescape_mount_path(mount.root);
    mount.point = unescape_mount_path(mount.point);
    mounts.push_back(std::move(mount));
  }
  return mounts;
}

}  // namespace lockstep::host
