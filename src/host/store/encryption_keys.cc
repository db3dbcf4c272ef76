#include "host/store/encryption_keys.h"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <optional>

#include "api/text/user_text.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/codec.h"
#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kKeyFileBytesMax = std::size_t{64} << 10U;
constexpr const char* kKeyAdvice = "create a key with `openssl rand -hex 32`";

std::optional<EncryptionKey> key_in_hex(std::string_view line) {
  EncryptionKey key;
  if (line.size() != 2 * key.bytes.size()) return std::nullopt;
  for (unsigned char& byte : key.bytes) {
    if (std::from_chars(line.data(), line.data() + 2, byte, 16).ptr != line.data() + 2)
      return std::nullopt;
    line.remove_prefix(2);
  }
  return key;
}

std::optional<EncryptionKey> key_in_base64(std::string_view line) {
  EncryptionKey key;
  const auto bytes = from_base64(line);
  if (!bytes || bytes->size() != key.bytes.size()) return std::nullopt;
  std::ranges::copy(*bytes, key.bytes.begin());
  return key;
}

}  // namespace

KeyBytes EncryptionKey::derive(std::string_view purpose) const {
  KeyBytes derived{};
  CHECK(HMAC(EVP_sha256(), bytes.data(), static_cast<int>(bytes.size()),
             reinterpret_cast<const unsigned char*>(purpose.data()), purpose.size(), derived.data(),
             nullptr) != nullptr);
  return derived;
}

std::uint64_t EncryptionKey::id() const {
  const KeyBytes derived = derive("lockstep key id");
  return Decoder(std::string_view(reinterpret_cast<const char*>(derived.data()), 8)).u64();
}

Result<std::vector<EncryptionKey>> parse_encryption_keys(std::string_view text) {
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
    return fail(Errc::invalid, "it is saved as UTF-16; save it as ASCII or UTF-8");
  text = api::without_bom(text);
  std::vector<EncryptionKey> keys;
  for (unsigned number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    line.remove_prefix(std::min(line.size(), line.find_first_not_of(" \t\r")));
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    if (line.empty() || line.starts_with('#')) continue;
    auto key = key_in_hex(line);
    if (!key) key = key_in_base64(line);
    if (!key)
      return fail(Errc::invalid,
                  fmt::format("line {} is not a key of 64 hexadecimal digits or 44 base64 "
                              "characters; {}",
                              number, kKeyAdvice));
    keys.push_back(*key);
  }
  if (keys.empty()) return fail(Errc::invalid, fmt::format("it has no key; {}", kKeyAdvice));
  return keys;
}

Result<std::vector<EncryptionKey>> read_encryption_keys(const std::string& path) {
  const auto text = read_small_file(path, kKeyFileBytesMax);
  if (!text) return fail(Errc::invalid, "cannot read the key file: " + text.error().text);
  auto keys = parse_encryption_keys(*text);
  if (keys) return keys;
  return fail(Errc::invalid,
              fmt::format("cannot use the key file {}: {}", path, keys.error().text));
}

}  // namespace lockstep::host
