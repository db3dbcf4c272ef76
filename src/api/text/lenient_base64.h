// Base64 as clients really send it: with or without padding, in the standard or the URL alphabet.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/base64.h"

namespace lockstep::api {

// Returns nullopt if `text` is not base64.
inline std::optional<std::string> from_lenient_base64(std::string_view text) {
  std::string padded(text);
  std::ranges::replace(padded, '-', '+');
  std::ranges::replace(padded, '_', '/');
  if (!padded.ends_with('=')) padded.resize((padded.size() + 3) / 4 * 4, '=');
  return from_base64(padded);
}

}  // namespace lockstep::api
