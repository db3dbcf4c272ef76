// JsonWeight: what the statements and values of a body will take of memory besides their own bytes,
// told while it is still coming. A value of two bytes, "1,", takes thirty times that once it is
// parsed.
#pragma once

#include <cstdint>
#include <string_view>

namespace lockstep::api {

class JsonWeight {
 public:
  // In the command, decoded from it, and of a statement its result.
  static constexpr std::uint64_t kStatementBytes = 192;
  static constexpr std::uint64_t kValueBytes = 64;
  // A body that is an object (api/hrana/) is parsed into a tree, with a node per name and value.
  static constexpr std::uint64_t kNodeBytes = 32;

  // `body`: all of it so far; only what is new since the last call is looked at. In bytes; 0 for
  // what is no JSON array or object. Whether it is well-formed is for the parser to say.
  std::uint64_t of(std::string_view body);

 private:
  void pass_string(std::string_view body);
  void outside_string(char c);

  std::size_t seen_ = 0;
  std::size_t depth_ = 0;  // 1: between statements; 2: between the values of one
  bool in_string_ = false;
  bool is_object_ = false;
  bool is_over_ = false;  // nothing that follows is parsed
  std::uint64_t bytes_ = 0;
};

}  // namespace lockstep::api
