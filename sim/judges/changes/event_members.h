// The members of a change event or a line of the feed. An absent one is empty or 0.
#pragma once

#include <boost/json.hpp>
#include <cstdint>
#include <string>

namespace lockstep::sim {

inline std::string text_member(const boost::json::object& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? "" : std::string(value->as_string().c_str());
}

inline std::int64_t number_member(const boost::json::object& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? 0 : value->as_int64();
}

}  // namespace lockstep::sim
