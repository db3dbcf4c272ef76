#include "api/json/json_weight.h"

#include <algorithm>

#include "api/text/user_text.h"

namespace lockstep::api {

std::uint64_t JsonWeight::of(std::string_view body) {
  while (seen_ < body.size() && !is_over_) {
    if (in_string_)
      pass_string(body);
    else
      outside_string(body[seen_++]);
  }
  return bytes_;
}

// To its end, or that of `body`.
void JsonWeight::pass_string(std::string_view body) {
  const std::size_t quote = std::min(body.find('"', seen_), body.size());
  while (seen_ < quote) {
    const std::size_t escape = body.substr(0, quote).find('\\', seen_);
    seen_ = escape == body.npos ? quote : escape + 2;  // maybe beyond what has come
  }
  if (seen_ > quote || quote == body.size()) return;
  in_string_ = false;
  ++seen_;
}

// Deeper commas part the bytes of one blob.
void JsonWeight::outside_string(char c) {
  if (depth_ == 0) is_object_ = c == '{';
  if (is_object_ && (c == ',' || c == ':' || c == '[')) bytes_ += kNodeBytes;
  if (depth_ == 0 && c != '[' && !is_object_) {
    is_over_ = c != ' ' && c != '\t' && c != '\r' && c != '\n' && !kUtf8Bom.contains(c);
  } else if (c == '"') {
    in_string_ = true;
  } else if (c == '[' || c == '{') {
    ++depth_;
  } else if (c == ']' || c == '}') {
    is_over_ = --depth_ == 0;
  } else if (!is_object_ && c == ',' && depth_ == 1) {
    bytes_ += kStatementBytes;
  } else if (!is_object_ && (c == ':' || (c == ',' && depth_ == 2))) {
    bytes_ += kValueBytes;
  }
}

}  // namespace lockstep::api
