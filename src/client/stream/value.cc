#include "client/stream/value.h"

#include <charconv>

#include "base/base64.h"
#include "base/text/json_string.h"
#include "base/utf8.h"

namespace lockstep::client {

void append_hrana(std::string& out, const Value& value) {
  using enum Value::Type;
  if (value.type == null) {
    out += R"({"type":"null")";
  } else if (value.type == integer) {
    out.append(R"({"type":"integer","value":)").append(json_string(value.bytes));
  } else if (value.type == real) {
    out.append(R"({"type":"float","value":)").append(value.bytes);
  } else if (value.type == text && is_valid_utf8(value.bytes)) {
    out.append(R"({"type":"text","value":)").append(json_string(value.bytes));
  } else {
    // Without room for the last bytes, the whole text would be copied once more.
    constexpr std::size_t kFrameBytes = 64;
    out.reserve(out.size() + (value.bytes.size() / 3 * 4) + kFrameBytes);
    out += value.type == text ? R"({"type":"text","base64":")" : R"({"type":"blob","base64":")";
    append_base64(out, value.bytes);
    out += '"';
  }
  out += '}';
}

std::optional<std::int64_t> integer_of(std::string_view digits) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  return number;
}

}  // namespace lockstep::client
