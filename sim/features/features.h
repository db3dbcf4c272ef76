// Each of these is defined in the feature.cc of its folder.
#pragma once

#include "sim/world/feature.h"

namespace lockstep::sim {

Feature admin_feature();
Feature archive_feature();
Feature backup_feature();
Feature causes_feature();
Feature changes_feature();
Feature claims_feature();
Feature client_feature();
Feature descriptions_feature();
Feature fixed_time_feature();
Feature keys_feature();
Feature lifecycle_feature();
Feature loads_feature();
Feature raft_feature();
Feature registers_feature();
Feature service_feature();
Feature sql_feature();
Feature storage_feature();
Feature transactions_feature();
Feature undo_feature();

}  // namespace lockstep::sim
