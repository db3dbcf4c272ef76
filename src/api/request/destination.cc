#include "api/request/destination.h"

#include "api/http/url.h"
#include "api/request/routes.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<std::size_t> kKnownBytesMax{"route_cache_target_bytes", 256};

Destination parse(std::string_view text) {
  auto target = parse_target(text);
  if (!target) return {.params = std::unexpected(std::move(target).error())};
  return {.route = find_route(target->path), .params = parse_params(target->raw_query)};
}

}  // namespace

std::shared_ptr<const Destination> destination_of(std::string_view target) {
  return std::make_shared<const Destination>(parse(target));
}

std::shared_ptr<const Destination> Destinations::of(std::string_view target) {
  for (const Known& known : known_)
    if (known.destination && known.target == target) return known.destination;
  auto found = destination_of(target);
  // With a statement or an index in it there is another one each time.
  const bool comes_again = found->params && !found->params->q && found->params->min_index == 0;
  if (comes_again && target.size() <= kKnownBytesMax()) {
    known_[next_] = {.target = std::string(target), .destination = found};
    next_ = (next_ + 1) % known_.size();
  }
  return found;
}

}  // namespace lockstep::api
