// The expiry of idempotency keys, and their room on full disks.
#include "sim/clients/drills/drills.h"
#include "sim/features/features.h"
#include "sim/features/keys/full_disk_drill.h"
#include "sim/features/keys/key_sender.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// The other workloads with keys count on them for longer.
void draw_key_expiry(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 6) || (swarm.loads && excluded("short key retention with retries"))) return;
  swarm.expires_keys = true;
  swarm.node.database.keys = {.count_min = one_of<std::int64_t>(rng, {2, 10}),
                              .count_max = one_of<std::int64_t>(rng, {10, 40}),
                              .age_ms = one_of<std::int64_t>(rng, {300, 3'000})};
}

}  // namespace

Feature keys_feature() {
  Feature feature{.name = "keys"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.expires_keys; };
  feature.adapt = [](const Rng& rng, Swarm& swarm) {
    draw_key_expiry(rng.derive("key expiry"), swarm);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.flag("key_expiry", s.expires_keys);
    settings.number("key_expiry/keys_kept_min", s.node.database.keys.count_min, 1, kSettingMax);
    settings.number("key_expiry/keys_kept_max", s.node.database.keys.count_max, 1, kSettingMax);
    settings.number("key_expiry/key_age_ms", s.node.database.keys.age_ms, 1, kSettingMax);
  };
  feature.workloads = {
      {"expiring_keys", [](std::uint64_t, const Swarm& swarm) { return swarm.expires_keys; },
       [](World& world, TimePoint until) { world.part<KeySender>().start(until); }},
  };
  feature.drills = {{"full_disk_drill", 10, 1,
                     [](Rng& rng, Swarm& swarm) { vary_voters(rng, swarm); }, run_full_disk_drill}};
  return feature;
}

}  // namespace lockstep::sim
