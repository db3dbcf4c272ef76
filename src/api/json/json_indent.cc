#include "api/json/json_indent.h"

#include "api/json/json_response.h"

namespace lockstep::api {
namespace {

bool is_space(char c) {
  return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

void new_line(std::string& out, std::size_t depth) {
  out += '\n';
  out.append(depth * 4, ' ');
}

}  // namespace

void JsonIndenter::append(std::string& out, std::string_view piece) {
  while (!piece.empty()) {
    if (in_string_) {
      piece.remove_prefix(append_string(out, piece));
      continue;
    }
    if (!is_space(piece.front())) append_sign(out, piece.front());
    piece.remove_prefix(1);
  }
}

std::size_t JsonIndenter::append_string(std::string& out, std::string_view piece) {
  std::size_t at = 0;
  while (at < piece.size() && in_string_) {
    const char c = piece[at++];
    if (escaped_) {
      escaped_ = false;
    } else if (c == '\\') {
      escaped_ = true;
    } else if (c == '"') {
      in_string_ = false;
    }
  }
  out += piece.substr(0, at);
  return at;
}

void JsonIndenter::append_sign(std::string& out, char c) {
  const bool closes = c == '}' || c == ']';
  if (opened_ && !closes) new_line(out, depth_);
  if (closes) {
    if (depth_ > 0) --depth_;
    if (!opened_) new_line(out, depth_);
  }
  out += c;
  in_string_ = c == '"';
  opened_ = c == '{' || c == '[';
  if (opened_) ++depth_;
  if (c == ',') new_line(out, depth_);
  if (c == ':') out += ' ';
}

std::string indent_json(std::string_view compact) {
  std::string out;
  out.reserve(compact.size() * 2);
  JsonIndenter().append(out, compact);
  return out;
}

}  // namespace lockstep::api
