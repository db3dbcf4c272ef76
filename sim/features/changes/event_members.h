// The members of a change event or a line of the feed. An absent one is empty or 0. The objects
// are those of Boost.JSON, which no header may include.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace boost::json {
class value;
}  // namespace boost::json

namespace lockstep::sim {

// Like boost::json::parse(), but a real becomes the nearest double. Boost.JSON 1.81 can miss that
// by one bit, as with 3697.7706298828125. Precondition: `text` is JSON.
boost::json::value parse_exactly(std::string_view text);

std::string text_member(const auto& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? "" : std::string(value->as_string().c_str());
}

std::int64_t number_member(const auto& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? 0 : value->as_int64();
}

}  // namespace lockstep::sim
