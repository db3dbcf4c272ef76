#include "sim/features/transactions/client_position.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/check.h"
#include "sim/clients/answer.h"

namespace lockstep::sim::hrana {

api::Request ClientPosition::added_to(api::Request request) const {
  request.headers.emplace_back("x-lockstep-read-level", "session");
  if (index_)
    request.headers.emplace_back("x-lockstep-position",
                                 fmt::format("{}.{}", cluster_, index_->value));
  return request;
}

void ClientPosition::update(const Exchange& exchange) {
  if (exchange.fate == Fate::refused) return;
  const std::optional<LogIndex> before = std::exchange(index_, std::nullopt);
  if (exchange.fate != Fate::answered) return;
  for (const auto& [name, value] : exchange.response.headers) {
    if (name != "X-Lockstep-Position") continue;
    const std::size_t dot = value.find('.');
    const std::optional<std::int64_t> number = to_integer(value.substr(dot + 1));
    CHECK(!index_ && dot != std::string::npos && number && *number > 0);
    const bool is_same = std::exchange(cluster_, value.substr(0, dot)) == value.substr(0, dot);
    index_ = std::max(LogIndex{static_cast<std::uint64_t>(*number)},
                      is_same ? before.value_or(LogIndex{}) : LogIndex{});
  }
}

}  // namespace lockstep::sim::hrana
