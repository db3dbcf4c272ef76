#include "sim/check/history/encoding.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::check {

namespace {

Result<std::string> from_utf16(std::string_view bytes, bool big_endian) {
  if (bytes.size() % 2 != 0) {
    return fail(Errc::invalid, "the file is UTF-16 but has an odd length; it may be truncated");
  }
  const auto unit = [&](std::size_t at) -> std::uint32_t {
    if (at >= bytes.size()) return 0;
    const std::uint32_t first = static_cast<unsigned char>(bytes[at]);
    const std::uint32_t second = static_cast<unsigned char>(bytes[at + 1]);
    return big_endian ? first << 8 | second : second << 8 | first;
  };
  std::string out;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    const std::uint32_t joined = join_surrogates(unit(at), unit(at + 2));
    append_utf8(out, joined != 0 ? joined : unit(at));
    if (joined != 0) at += 2;
  }
  return out;
}

std::string with_lf_endings(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\r') {
      out.push_back(text[at]);
    } else if (at + 1 == text.size() || text[at + 1] != '\n') {
      out.push_back('\n');
    }
  }
  return out;
}

}  // namespace

void append_utf8(std::string& out, std::uint32_t code_point) {
  if (code_point < 0x80) {
    out.push_back(static_cast<char>(code_point));
    return;
  }
  unsigned trailing = code_point < 0x800 ? 1 : code_point < 0x10000 ? 2 : 3;
  out.push_back(static_cast<char>(0xff80U >> trailing | code_point >> (6 * trailing)));
  while (trailing-- > 0) {
    out.push_back(static_cast<char>(0x80U | (code_point >> (6 * trailing) & 0x3fU)));
  }
}

std::uint32_t join_surrogates(std::uint32_t high, std::uint32_t low) {
  if ((high & 0xfc00U) != 0xd800 || (low & 0xfc00U) != 0xdc00) return 0;
  return 0x10000 + ((high & 0x3ffU) << 10 | (low & 0x3ffU));
}

Result<std::string> decode_history_file(std::string_view bytes) {
  if (bytes.starts_with("\x1f\x8b")) {
    return fail(Errc::invalid, "the file is compressed with gzip; decompress it first");
  }
  // Every format begins with an ASCII character, so UTF-16 without a mark begins with a zero byte.
  const bool has_two = bytes.size() >= 2;
  const bool big = bytes.starts_with("\xfe\xff") || (has_two && bytes[0] == 0 && bytes[1] != 0);
  const bool little = bytes.starts_with("\xff\xfe") || (has_two && bytes[0] != 0 && bytes[1] == 0);
  std::string converted;
  if (big || little) {
    TRY_ASSIGN(converted, from_utf16(bytes, big));
    bytes = converted;
  }
  if (bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  std::string text = with_lf_endings(bytes);
  if (const std::size_t zero = text.find('\0'); zero != std::string::npos) {
    const auto line = std::ranges::count(std::string_view(text).substr(0, zero), '\n') + 1;
    return fail(Errc::invalid,
                fmt::format("line {}: found a zero byte; a history must be text in UTF-8 or "
                            "UTF-16, with one encoding for the whole file",
                            line));
  }
  return text;
}

}  // namespace lockstep::check
