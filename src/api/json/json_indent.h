// JsonIndenter: compact JSON in any pieces, re-indented with 4 spaces as Go's json.Indent does.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::api {

class JsonIndenter {
 public:
  // Precondition: all pieces together are valid JSON.
  void append(std::string& out, std::string_view piece);

 private:
  // Appends what `piece` has of the string under way; returns how much that is.
  std::size_t append_string(std::string& out, std::string_view piece);
  void append_sign(std::string& out, char c);

  std::size_t depth_ = 0;
  bool opened_ = false;  // just after { or [: an empty one stays on its line
  bool in_string_ = false;
  bool escaped_ = false;  // the last byte was a backslash that escapes the next
};

}  // namespace lockstep::api
