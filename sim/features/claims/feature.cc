// Claims and empty commits, with the real client.
#include "sim/features/claims/claim_drill.h"
#include "sim/features/features.h"

namespace lockstep::sim {

Feature claims_feature() {
  Feature feature{.name = "claims"};
  feature.defences = {
#include "sim/features/claims/defences.inc"
  };
  feature.drills = {{"claim_drill", 30, 3, configure_claim_drill, run_claim_drill}};
  return feature;
}

}  // namespace lockstep::sim
