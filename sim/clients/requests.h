// Helpers with which clients draw and build requests, and read responses without the server's
// parsers.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include "api/http/message.h"
#include "base/rng.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {

api::Request http_request(std::string method, std::string target, std::string body = {});
// The values of a header, joined by commas; "" if the response has none.
std::string header_of(const api::Response& response, std::string_view name);

// A JSON body, of which a check compares one value after the other. It keeps the first mismatch.
class JsonCheck {
 public:
  explicit JsonCheck(std::string_view body);
  // The value at a JSON pointer such as "/store/raft/term": a string as it is, any other value as
  // compact JSON, and "absent" if there is none.
  [[nodiscard]] std::string at(const std::string& pointer) const;
  [[nodiscard]] std::uint64_t number(const std::string& pointer) const;  // 0 if it is none.
  [[nodiscard]] std::size_t size(const std::string& pointer) const;  // Of an array or an object.
  void expect(const std::string& pointer, std::string_view expected);
  void expect(const std::string& pointer, std::uint64_t expected);
  void require(bool holds, std::string_view otherwise);
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  struct Parsed;

  std::shared_ptr<const Parsed> parsed_;
  std::string problem_;
};

}  // namespace lockstep::sim
