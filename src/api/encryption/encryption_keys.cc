#include "api/encryption/encryption_keys.h"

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

namespace lockstep::api {
namespace {

constexpr std::string_view kLostKeyLine = "# lost ";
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

std::string key_id_text(std::uint64_t id) {
  return fmt::format("{:016x}", id);
}

bool is_key_id_text(std::string_view text) {
  return text.size() == 2 * sizeof(std::uint64_t) &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

Result<KeyFile> parse_key_file(std::string_view text) {
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
    return fail(Errc::invalid, "it is saved as UTF-16; save it as ASCII or UTF-8");
  text = without_bom(text);
  KeyFile file;
  for (unsigned number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    line.remove_prefix(std::min(line.size(), line.find_first_not_of(" \t\r")));
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    if (line.starts_with(kLostKeyLine) && is_key_id_text(line.substr(kLostKeyLine.size())))
      file.lost.emplace_back(line.substr(kLostKeyLine.size()));
    if (line.empty() || line.starts_with('#')) continue;
    auto key = key_in_hex(line);
    if (!key) key = key_in_base64(line);
    if (!key)
      return fail(Errc::invalid,
                  fmt::format("line {} is not a key of 64 hexadecimal digits or 44 base64 "
                              "characters; {}",
                              number, kKeyAdvice));
    file.keys.push_back(*key);
  }
  if (file.keys.empty()) return fail(Errc::invalid, fmt::format("it has no key; {}", kKeyAdvice));
  if (!file.lost.empty())
    for (const EncryptionKey& key : file.keys) std::erase(file.lost, key_id_text(key.id()));
  return file;
}

}  // namespace lockstep::api
