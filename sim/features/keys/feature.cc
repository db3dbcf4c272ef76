// The expiry of idempotency keys.
#include "sim/features/features.h"
#include "sim/features/keys/key_sender.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature keys_feature() {
  Feature feature{.name = "keys"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.expires_keys; };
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
  return feature;
}

}  // namespace lockstep::sim
