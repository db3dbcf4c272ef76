#include "api/json_weight.h"

namespace lockstep::api {

std::uint64_t JsonWeight::of(std::string_view body) {
  std::size_t at = seen_;
  for (; at < body.size() && !is_over_; ++at) {
    if (!in_string_) {
      outside_string(body[at]);
    } else if (body[at] == '\\') {
      ++at;  // maybe to a byte that has not come yet
    } else if (body[at] == '"') {
      in_string_ = false;
    }
  }
  seen_ = at;
  return bytes_;
}

// Deeper commas part the bytes of one blob.
void JsonWeight::outside_string(char c) {
  if (depth_ == 0 && c != '[') {
    is_over_ = c != ' ' && c != '\t' && c != '\r' && c != '\n';
  } else if (c == '"') {
    in_string_ = true;
  } else if (c == '[' || c == '{') {
    ++depth_;
  } else if (c == ']' || c == '}') {
    is_over_ = --depth_ == 0;
  } else if (c == ',' && depth_ == 1) {
    bytes_ += kStatementBytes;
  } else if (c == ':' || (c == ',' && depth_ == 2)) {
    bytes_ += kValueBytes;
  }
}

}  // namespace lockstep::api
