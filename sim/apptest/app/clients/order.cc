#include "sim/apptest/app/clients/order.h"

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
  for (std::size_t i = 1; i < order.size(); ++i)
    switches += order[i].client != order[i - 1].client ? 1 : 0;
  return switches;
}

std::size_t count_holds(const Order& order) {
  return static_cast<std::size_t>(std::ranges::count(order, Turn::Kind::hold, &Turn::kind));
}

std::string order_text(const Order& order) {
  std::string text;
  for (std::size_t first = 0, end = 0; first < order.size(); first = end) {
    while (end < order.size() && order[end] == order[first]) ++end;
    text += fmt::format("{}{}", first == 0 ? "" : ",", order[first].client);
    if (order[first].kind != Turn::Kind::request)
      text += order[first].kind == Turn::Kind::hold ? 'h' : 'd';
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
    std::string_view client = item.substr(0, times);
    Turn turn;
    if (client.ends_with('h')) turn.kind = Turn::Kind::hold;
    if (client.ends_with('d')) turn.kind = Turn::Kind::deliver;
    if (turn.kind != Turn::Kind::request) client.remove_suffix(1);
    std::size_t count = 1;
    if (!read_count(client, turn.client) ||
        (times != std::string_view::npos && !read_count(item.substr(times + 1), count)))
      return fail(Errc::invalid,
                  "expected seed, serial, arrival, or clients with their numbers of requests, such "
                  "as 1x3,2,1x2, or 1h,2,1d to hold and deliver a response");
    if (count > kOrderRequestsMax - choice.order.size())
      return fail(Errc::invalid,
                  fmt::format("an order has at most {} requests", kOrderRequestsMax));
    choice.order.insert(choice.order.end(), count, turn);
    from += item.size() + 1;
  }
  return choice;
}

}  // namespace lockstep::sim
