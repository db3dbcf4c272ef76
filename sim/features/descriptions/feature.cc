// The descriptions and PRAGMA results that the real stream client remembers.
#include "sim/features/descriptions/description_drill.h"
#include "sim/features/features.h"

namespace lockstep::sim {

Feature descriptions_feature() {
  Feature feature{.name = "descriptions"};
  feature.drills = {{"description_drill", 25, 3, nullptr, run_description_drill}};
  return feature;
}

}  // namespace lockstep::sim
