#include "sim/app/clients/order.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace lockstep::sim {
namespace {

template <class Number>
bool read_count(std::string_view text, Number& value) {
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), value);
  return problem == std::errc{} && end == text.data() + text.size() && value > 0;
}

}  // namespace

std::size_t count_switches(const Order& order) {
  std::size_t switches = 0;
  for (std::size_t i = 1; i < order.size(); ++i) switches += order[i] != order[i - 1] ? 1 : 0;
  return switches;
}

std::string order_text(const Order& order) {
  std::string text;
  for (std::size_t first = 0, end = 0; first < order.size(); first = end) {
    while (end < order.size() && order[end] == order[first]) ++end;
    text += fmt::format("{}{}", first == 0 ? "" : ",", order[first]);
    if (end - first > 1) text += fmt::format("x{}", end - first);
  }
  return text.empty() ? "serial" : text;
}

Result<OrderChoice> parse_order(std::string_view text) {
  if (text == "seed") return OrderChoice{};
  if (text == "arrival") return OrderChoice{.kind = OrderChoice::Kind::arrival};
  OrderChoice choice{.kind = OrderChoice::Kind::replay};
  if (text == "serial") return choice;
  for (std::size_t from = 0; from <= text.size();) {
    const std::string_view item = text.substr(from, text.find(',', from) - from);
    const std::size_t times = item.find('x');
    ClientId client = 0;
    std::size_t count = 1;
    if (!read_count(item.substr(0, times), client) ||
        (times != std::string_view::npos && !read_count(item.substr(times + 1), count)))
      return fail(Errc::invalid,
                  "expected seed, serial, arrival, or clients with their numbers of requests, such "
                  "as 1x3,2,1x2");
    if (count > kOrderRequestsMax - choice.order.size())
      return fail(Errc::invalid,
                  fmt::format("an order has at most {} requests", kOrderRequestsMax));
    choice.order.insert(choice.order.end(), count, client);
    from += item.size() + 1;
  }
  return choice;
}

}  // namespace lockstep::sim
