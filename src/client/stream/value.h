// A value as SQLite stores it, and its form in Hrana's JSON.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/stream/json.h"

namespace lockstep::client {

struct Value {
  enum class Type : char { null, integer, real, text, blob };
  Type type = Type::null;
  // The bytes of a text or blob; a text need not be UTF-8. A number is in JSON's notation, with
  // enough digits to read it back exactly. Infinity is 1e999.
  std::string bytes = {};
  friend bool operator==(const Value&, const Value&) = default;
};
using Row = std::vector<Value>;

void append_hrana(std::string& out, const Value& value);

// Returns nothing unless the whole text is a decimal integer of 64 bits.
std::optional<std::int64_t> integer_of(std::string_view digits);

}  // namespace lockstep::client
