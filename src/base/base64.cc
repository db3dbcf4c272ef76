#include "base/base64.h"

#include <array>
#include <cstdint>

namespace lockstep {

namespace {
constexpr std::string_view kAlphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::uint8_t kNoBase64Digit = 0xff;
constexpr auto kBase64Digits = [] {
  std::array<std::uint8_t, 256> digits{};
  digits.fill(kNoBase64Digit);
  for (std::size_t i = 0; i < kAlphabet.size(); ++i)
    digits[static_cast<unsigned char>(kAlphabet[i])] = static_cast<std::uint8_t>(i);
  return digits;
}();
}  // namespace

void append_base64(std::string& out, std::string_view bytes) {
  const auto byte = [bytes](std::size_t at) -> std::uint32_t {
    return static_cast<unsigned char>(bytes[at]);
  };
  const std::size_t start = out.size();
  out.resize(start + (bytes.size() + 2) / 3 * 4);
  char* to = out.data() + start;
  const auto put = [&to](std::uint32_t group) {
    to[0] = kAlphabet[group >> 18];
    to[1] = kAlphabet[group >> 12 & 63];
    to[2] = kAlphabet[group >> 6 & 63];
    to[3] = kAlphabet[group & 63];
    to += 4;
  };
  const std::size_t rest = bytes.size() % 3;
  const std::size_t whole = bytes.size() - rest;
  for (std::size_t at = 0; at < whole; at += 3)
    put(byte(at) << 16 | byte(at + 1) << 8 | byte(at + 2));
  if (rest == 0) return;
  put(byte(whole) << 16 | (rest == 2 ? byte(whole + 1) << 8 : 0));
  out.back() = '=';
  if (rest == 1) out[out.size() - 2] = '=';
}

std::optional<std::string> from_base64(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  for (int padding = 0; padding < 2 && text.ends_with('='); ++padding) text.remove_suffix(1);
  std::uint32_t all_digits = 0;  // Only kNoBase64Digit sets a bit above the sixth.
  const auto digit = [text, &all_digits](std::size_t at) {
    const std::uint32_t value = kBase64Digits[static_cast<unsigned char>(text[at])];
    all_digits |= value;
    return value;
  };
  std::string bytes(text.size() * 3 / 4, '\0');
  char* to = bytes.data();
  const std::size_t rest = text.size() % 4;  // The padding leaves 0, 2 or 3 digits.
  const std::size_t whole = text.size() - rest;
  for (std::size_t at = 0; at < whole; at += 4) {
    const std::uint32_t group =
        digit(at) << 18 | digit(at + 1) << 12 | digit(at + 2) << 6 | digit(at + 3);
    for (const unsigned shift : {16U, 8U, 0U}) *to++ = static_cast<char>(group >> shift);
  }
  if (rest > 0) {
    const std::uint32_t group =
        digit(whole) << 18 | digit(whole + 1) << 12 | (rest == 3 ? digit(whole + 2) << 6 : 0);
    if ((group & (rest == 3 ? 0xffU : 0xffffU)) != 0) return std::nullopt;
    to[0] = static_cast<char>(group >> 16);
    if (rest == 3) to[1] = static_cast<char>(group >> 8);
  }
  if (all_digits > 63) return std::nullopt;
  return bytes;
}

}  // namespace lockstep
