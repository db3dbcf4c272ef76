#include "client/paths/path_names.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <cstdlib>

namespace lockstep::client {
namespace {

constexpr int kLinksMax = 40;  // The kernel's limit.

std::string last_part_of(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

bool is_same_file(const std::string& a, const std::string& b) {
  struct stat first{};
  struct stat second{};
  return ::stat(a.c_str(), &first) == 0 && ::stat(b.c_str(), &second) == 0 &&
         first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

}  // namespace

std::string parent_of(const std::string& path) {
  return path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
}

std::optional<std::string> resolve_links(const std::string& path) {
  std::array<char, PATH_MAX> buffer{};
  std::string current = path;
  for (int i = 0; i < kLinksMax; ++i) {
    if (::realpath(current.c_str(), buffer.data()) != nullptr) return buffer.data();
    if (::realpath(parent_of(current).c_str(), buffer.data()) == nullptr) break;
    const std::string folder = buffer[1] == '\0' ? "/" : std::string(buffer.data()) + '/';
    current = folder + last_part_of(current);
    const ssize_t size = ::readlink(current.c_str(), buffer.data(), buffer.size());
    if (size <= 0) return current;
    current.assign(buffer.data(), static_cast<std::size_t>(size));
    if (!current.starts_with('/')) current.insert(0, folder);
  }
  return std::nullopt;
}

bool is_same_place(const std::string& a, const std::string& b) {
  if (a == b || is_same_file(a, b)) return true;
  const std::optional<std::string> first = resolve_links(a);
  const std::optional<std::string> second = resolve_links(b);
  return first && second && last_part_of(*first) == last_part_of(*second) &&
         is_same_file(parent_of(*first), parent_of(*second));
}

}  // namespace lockstep::client
