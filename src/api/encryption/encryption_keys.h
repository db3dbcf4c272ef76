// The key file of an encrypted store. Each line has one 256-bit key, in hexadecimal or base64.
// Blank lines and lines that begin with "#" are ignored. The first key encrypts, and all decrypt.
// The line "# lost ID" declares that key lost for good. Release 0.3.0 takes it for a comment.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::api {

using KeyBytes = std::array<unsigned char, 32>;

struct EncryptionKey {
  KeyBytes bytes{};

  // Returns HMAC-SHA256 of `purpose` under this key.
  [[nodiscard]] KeyBytes derive(std::string_view purpose) const;
  // Names the key in objects and in messages, and reveals nothing about it.
  [[nodiscard]] std::uint64_t id() const;
};

struct KeyFile {
  std::vector<EncryptionKey> keys;  // It is never empty.
  std::vector<std::string> lost;  // The IDs of keys that were declared lost and are not in `keys`.
};

// The form of an ID in labels, messages and /status.
std::string key_id_text(std::uint64_t id);
bool is_key_id_text(std::string_view text);

// Fails with Errc::invalid. An error never quotes a line.
Result<KeyFile> parse_key_file(std::string_view text);

}  // namespace lockstep::api
