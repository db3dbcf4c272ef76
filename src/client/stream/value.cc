#include "client/stream/value.h"

#include <charconv>
#include <utility>

#include "base/base64.h"
#include "base/utf8.h"

namespace lockstep::client {

void append_hrana(std::string& out, const Value& value) {
  using enum Value::Type;
  if (value.type == null) {
    out += R"({"type":"null")";
  } else if (value.type == integer) {
    out += R"({"type":"integer","value":)" + json_string(value.bytes);
  } else if (value.type == real) {
    out += R"({"type":"float","value":)" + value.bytes;
  } else if (value.type == text && is_valid_utf8(value.bytes)) {
    out += R"({"type":"text","value":)" + json_string(value.bytes);
  } else {
    out += value.type == text ? R"({"type":"text","base64":")" : R"({"type":"blob","base64":")";
    append_base64(out, value.bytes);
    out += '"';
  }
  out += '}';
}

std::optional<Value> value_from_hrana(const Json& json) {
  using enum Value::Type;
  const std::string_view type = json.text_of("type");
  if (type == "null") return Value{};
  if (const Json* base64 = json.find("base64"); base64 && (type == "text" || type == "blob")) {
    auto bytes = from_base64(base64->text + std::string((4 - base64->text.size() % 4) % 4, '='));
    if (!bytes) return std::nullopt;
    return Value{type == "text" ? text : blob, *std::move(bytes)};
  }
  const Json* const value = json.find("value");
  if (value == nullptr) return std::nullopt;
  if (type == "integer" && integer_of(value->text)) return Value{integer, value->text};
  if (type == "float" && value->kind == Json::Kind::number) return Value{real, value->text};
  if (type == "text" && value->kind == Json::Kind::string) return Value{text, value->text};
  return std::nullopt;
}

std::optional<std::int64_t> integer_of(std::string_view digits) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  return number;
}

}  // namespace lockstep::client
