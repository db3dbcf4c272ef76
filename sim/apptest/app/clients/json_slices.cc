#include "sim/apptest/app/clients/json_slices.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

std::string_view without_separators(std::string_view json) {
  return json.substr(std::min(json.size(), json.find_first_not_of(" \t\r\n,:")));
}

}  // namespace

JsonItems::JsonItems(std::string_view container) {
  container = without_separators(container);
  if (container.starts_with('[') || container.starts_with('{')) rest_ = container.substr(1);
}

JsonItems JsonItems::of_lines(std::string_view lines) {
  JsonItems items("");
  items.rest_ = lines;
  return items;
}

std::string_view JsonItems::next() {
  if (is_at_item_) rest_.remove_prefix(json_value(rest_).size());
  rest_ = without_separators(rest_);
  if (rest_.starts_with(']') || rest_.starts_with('}')) rest_ = "";
  is_at_item_ = true;
  return rest_;
}

std::string_view json_value(std::string_view slice) {
  if (slice.substr(0, 1).find_first_of("\"[{") != 0)
    return slice.substr(0, slice.find_first_of(" \t\r\n,:]}"));
  std::size_t depth = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < slice.size(); ++i) {
    const char c = slice[i];
    if (in_string && c == '\\') ++i;
    if (c == '"') in_string = !in_string;
    if (in_string) continue;
    if (c == '[' || c == '{') ++depth;
    if (c == ']' || c == '}') --depth;
    if (depth == 0) return slice.substr(0, i + 1);
  }
  return slice;
}

std::string_view json_member(std::string_view object, std::string_view name) {
  JsonItems items(object);
  for (std::string_view key = items.next(); key.starts_with('"'); key = items.next()) {
    const std::string_view value = items.next();
    if (key.substr(1).starts_with(name) && key.substr(1 + name.size()).starts_with('"'))
      return value;
  }
  return "";
}

std::string_view json_element(std::string_view array, std::size_t index) {
  JsonItems items(array);
  std::string_view item = items.next();
  for (; index > 0 && !item.empty(); --index) item = items.next();
  return item;
}

}  // namespace lockstep::sim
