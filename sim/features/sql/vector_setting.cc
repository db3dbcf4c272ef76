#include "sim/features/sql/vector_setting.h"

#include <fmt/format.h>

#include "sim/clients/requests.h"
#include "sim/machine/util/draws.h"
#include "sim/world/life/transaction_settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

VectorSetting::VectorSetting(World& world, Rng rng)
    : world_(world),
      rng_(rng),
      on_from_(one_of<unsigned>(rng_, {1, 8, 20, 1'000})),
      off_from_(on_from_ + one_of<unsigned>(rng_, {25, 1'000})) {}

void VectorSetting::advance() {
  if (++requests_ < on_from_) return;
  const bool is_wanted = requests_ < off_from_;
  const auto settings = committed_settings(world_);
  if (settings && settings->check_vectors != is_wanted) post(is_wanted);
}

std::optional<bool> VectorSetting::settled_value() const {
  if (requests_ < on_from_) return false;
  const auto settings = committed_settings(world_);
  if (requests_ < off_from_ && settings && settings->check_vectors) return true;
  return std::nullopt;
}

// Below cluster version 4, the request is refused.
void VectorSetting::post(bool is_on) {
  world_.clients().send(
      rng_.below(world_.size()),
      http_request("POST", "/settings?timeout=2s", fmt::format(R"({{"check_vectors":{}}})", is_on)),
      seconds(1), [](const Exchange&) {});
}

}  // namespace lockstep::sim
