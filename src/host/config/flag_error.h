// Puts the name of a flag in front of an error that its value caused.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace lockstep::host {

// `flag` includes its dash.
template <class T>
Result<T> naming_flag(std::string_view flag, Result<T> result) {
  if (!result) result.error().text.insert(0, "flag " + std::string(flag) + ": ");
  return result;
}

// An empty `path` stands for a flag that is not set. "X does not exist" is rqlite's wording.
inline Status check_file_exists(std::string_view flag, const std::string& path) {
  if (path.empty() || ::access(path.c_str(), F_OK) == 0) return {};
  const std::string reason =
      errno == ENOENT ? " does not exist" : std::string(": ") + std::strerror(errno);
  return naming_flag<void>(flag, fail(Errc::invalid, path + reason));
}

// For an error of tls::Context::open(), which begins with the role of the file at fault. `family`
// is "-http" or "-node".
template <class T>
Result<T> naming_tls_flag(const std::string& family, Result<T> result) {
  if (result) return result;
  const std::string& text = result.error().text;
  const char* const role = text.starts_with("key ")           ? "-key"
                           : text.starts_with("certificate ") ? "-cert"
                                                              : "-ca-cert";
  return naming_flag(family + role, std::move(result));
}

}  // namespace lockstep::host
