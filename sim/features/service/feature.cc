// Service seeds, which also demand that requests succeed in time.
#include "sim/features/features.h"
#include "sim/features/service/confined_faults.h"
#include "sim/features/service/probe.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature service_feature() {
  Feature feature{.name = "service"};
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.number("availability", s.disturbed, 0, 5);
    settings.number("applications", s.applications, 0, 16);
  };
  feature.workloads = {
      {"availability_probe",
       [](std::uint64_t, const Swarm& swarm) { return swarm.disturbed != Disturbed::anything; },
       [](World& world, TimePoint until) { world.part<AvailabilityProbe>().start(until); }},
  };
  feature.disturb = [](World& world, PlanRecorder* recorder, TimePoint until) {
    world.part<ConfinedFaults>(recorder).start(until);
  };
  return feature;
}

}  // namespace lockstep::sim
