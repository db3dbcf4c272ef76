#include "shell/output/outline.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

bool is_nested(const Json& value) {
  return value.kind == Json::Kind::object || value.kind == Json::Kind::array;
}

std::string flat(const Json& value) {
  return harmless_line(is_nested(value) ? to_text(value) : value.text);
}

void add(std::string& out, const Json& value, std::size_t depth);

void add_member(std::string& out, const std::string& name, const Json& value, std::size_t depth) {
  if (value.kind == Json::Kind::null) return;
  out += std::string(2 * depth, ' ') + harmless_line(name) + ':';
  const bool deep = is_nested(value) && std::ranges::any_of(value.items, is_nested);
  if (value.kind == Json::Kind::object || deep) {
    out += '\n';
    add(out, value, depth + 1);
  } else {
    out += ' ' + flat(value) + '\n';
  }
}

void add(std::string& out, const Json& value, std::size_t depth) {
  std::vector<std::size_t> order(value.items.size());
  std::iota(order.begin(), order.end(), 0U);
  if (value.kind == Json::Kind::object)
    std::ranges::sort(order, {},
                      [&](std::size_t i) -> const std::string& { return value.keys[i]; });
  for (const std::size_t i : order)
    add_member(out, value.kind == Json::Kind::object ? value.keys[i] : std::to_string(i),
               value.items[i], depth);
}

}  // namespace

std::string outline(const Json& value) {
  std::string out;
  if (!is_nested(value)) return flat(value) + '\n';
  add(out, value, 0);
  return out;
}

}  // namespace lockstep::shell
