// The key file of an encrypted store. Each line has one 256-bit key, in hexadecimal or base64.
// Blank lines and lines that begin with "#" are ignored. The first key encrypts, and all decrypt.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::host {

using KeyBytes = std::array<unsigned char, 32>;

struct EncryptionKey {
  KeyBytes bytes{};

  // Returns HMAC-SHA256 of `purpose` under this key.
  [[nodiscard]] KeyBytes derive(std::string_view purpose) const;
  // Names the key in objects and in messages, and reveals nothing about it.
  [[nodiscard]] std::uint64_t id() const;
};

// Both return at least one key, or Errc::invalid. An error never quotes a line.
Result<std::vector<EncryptionKey>> parse_encryption_keys(std::string_view text);
Result<std::vector<EncryptionKey>> read_encryption_keys(const std::string& path);

}  // namespace lockstep::host
