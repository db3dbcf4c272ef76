#include "sim/features/features.h"

#include "sim/features/drills.h"
#include "sim/features/response_check.h"
#include "sim/features/sql/generated_programs.h"

namespace lockstep::sim {

std::vector<std::unique_ptr<Feature>> make_features() {
  std::vector<std::unique_ptr<Feature>> features;
  features.push_back(std::make_unique<ResponseCheck>());
  features.push_back(make_generated_programs());
  features.push_back(std::make_unique<Drills>());
  return features;
}

}  // namespace lockstep::sim
