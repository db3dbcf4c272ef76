// The members of a change event or a line of the feed. An absent one is empty or 0. The objects
// are those of Boost.JSON, which no header may include.
#pragma once

#include <cstdint>
#include <string>

namespace lockstep::sim {

std::string text_member(const auto& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? "" : std::string(value->as_string().c_str());
}

std::int64_t number_member(const auto& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? 0 : value->as_int64();
}

}  // namespace lockstep::sim
