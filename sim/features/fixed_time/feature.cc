// The client option `fixed-time`, with the real client.
#include "sim/features/features.h"
#include "sim/features/fixed_time/fixed_time_drill.h"

namespace lockstep::sim {

Feature fixed_time_feature() {
  Feature feature{.name = "fixed_time"};
  feature.drills = {{"fixed_time_drill", 10, 3, configure_fixed_time_drill, run_fixed_time_drill}};
  return feature;
}

}  // namespace lockstep::sim
