#include "values.h"

#include <array>
#include <charconv>
#include <cmath>
#include <new>
#include <string>

namespace lockstep::library {
namespace {

// The exponent keeps a JSON parser from reading -0.0 as an integer.
std::string real_as_json(double real) {
  if (std::isinf(real)) return real > 0 ? "1e999" : "-1e999";
  std::array<char, 32> text{};
  return {text.data(),
          std::to_chars(text.data(), text.data() + text.size(), real, std::chars_format::scientific)
              .ptr};
}

}  // namespace

std::optional<client::Value> value_of(sqlite3_value* argument) {
  using enum client::Value::Type;
  const int type = sqlite3_value_type(argument);
  if (type == SQLITE_INTEGER)
    return client::Value{integer, std::to_string(sqlite3_value_int64(argument))};
  if (type == SQLITE_FLOAT)
    return client::Value{real, real_as_json(sqlite3_value_double(argument))};
  if (type == SQLITE_NULL && sqlite3_value_subtype(argument) == 'p') return std::nullopt;
  if (type == SQLITE_NULL) return client::Value{};
  client::Value value{type == SQLITE_TEXT ? text : blob};
  if (const int size = sqlite3_value_bytes(argument); size > 0) {
    // sqlite3_value_text() would replace a static buffer with a copy that ends in a zero byte, and
    // later executions would not see what the program has written there since. The text is UTF-8
    // already, because binding converts it.
    const void* const bytes = sqlite3_value_blob(argument);
    if (bytes == nullptr) throw std::bad_alloc();
    value.bytes.assign(static_cast<const char*>(bytes), static_cast<std::size_t>(size));
  }
  return value;
}

Cell cell_of(const client::Value& value) {
  using enum client::Value::Type;
  const std::string& bytes = value.bytes;
  Cell cell{SQLITE_NULL, 0, 0, bytes.data(), static_cast<sqlite3_int64>(bytes.size())};
  if (value.type == integer) {
    cell.type = SQLITE_INTEGER;
    cell.integer = client::integer_of(bytes).value_or(0);
  } else if (value.type == real) {
    cell.type = SQLITE_FLOAT;
    if (std::from_chars(bytes.data(), bytes.data() + bytes.size(), cell.real).ec != std::errc())
      cell.real = bytes.starts_with('-') ? -HUGE_VAL : HUGE_VAL;
  } else if (value.type != null) {
    cell.type = value.type == text ? SQLITE_TEXT : SQLITE_BLOB;
  }
  return cell;
}

}  // namespace lockstep::library
