// Builds the JSON of Hrana requests for tests. SQL must need no escaping.
#pragma once

#include <initializer_list>
#include <string>

#include "api/hrana/pipeline.h"

namespace lockstep::api::hrana::requests {

inline std::string list(std::initializer_list<std::string> items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ",") + item;
  return "[" + text + "]";
}
inline std::string execute(const std::string& sql) {
  return R"({"type":"execute","stmt":{"sql":")" + sql + "\"}}";
}
inline std::string sequence(const std::string& sql) {
  return R"({"type":"sequence","sql":")" + sql + "\"}";
}
inline std::string step(const std::string& sql, const std::string& condition = "null") {
  return R"({"stmt":{"sql":")" + sql + R"("},"condition":)" + condition + "}";
}
inline std::string batch(std::initializer_list<std::string> steps) {
  return R"({"type":"batch","batch":{"steps":)" + list(steps) + "}}";
}
inline std::string ok(int step) {
  return R"({"type":"ok","step":)" + std::to_string(step) + "}";
}
inline std::string negation(const std::string& condition) {
  return R"({"type":"not","cond":)" + condition + "}";
}
inline std::string of_type(const std::string& type) {
  return R"({"type":")" + type + "\"}";
}
inline Pipeline pipeline(std::initializer_list<std::string> all) {
  return parse_pipeline(R"({"requests":)" + list(all) + "}", Endpoint::pipeline).value();
}

}  // namespace lockstep::api::hrana::requests
