#include "sim/features/transactions/canceller.h"

#include <fmt/format.h>

#include <cstddef>
#include <optional>
#include <string>

#include "sim/clients/requests.h"
#include "sim/oracles/plain_sqlite.h"
#include "sim/world/world.h"

namespace lockstep::sim::hrana {
namespace {

constexpr Duration kCancelTimeout = seconds(1);

void cancel_listed(World& world, std::size_t node, const JsonCheck& list) {
  for (std::size_t i = 0; i < list.size("/statements"); ++i) {
    const std::string entry = fmt::format("/statements/{}/", i);
    if (list.at(entry + "kind") != "write" || !list.at(entry + "sql").contains(kHranaPrefix))
      continue;
    const std::string target = fmt::format("/statements/{}?noleader", list.at(entry + "id"));
    world.clients().send(node, http_request("DELETE", target), kCancelTimeout,
                         [](const Exchange&) {});
  }
}

}  // namespace

void cancel_writes_soon(World& world, Rng& rng) {
  const std::optional<std::size_t> leader = world.leader();
  if (!leader) return;
  world.queue().after(microseconds(rng.below(1'000)), [&world, node = *leader] {
    world.clients().send(node, http_request("GET", "/statements?noleader"), kCancelTimeout,
                         [&world, node](const Exchange& exchange) {
                           if (exchange.fate == Fate::answered && exchange.response.status == 200)
                             cancel_listed(world, node, JsonCheck(exchange.response.body));
                         });
  });
}

}  // namespace lockstep::sim::hrana
