// A running cluster that finds another cluster's backup in the place of its own records that in the
// object NAME.noticed-ID (backup_names.h), which holds its own ID. The backups of cluster ID may
// then be those of a staging copy, so no restore takes them by default. Release 0.3.0 ignores the
// record. All calls block, and treat a missing permission as a missing record.
#pragma once

#include <optional>
#include <string>

#include "env/object_store.h"

namespace lockstep::api {

// `cluster` has noticed `other`. With `is_order_known`, the earlier cluster always notices first,
// so nothing is recorded if `other` has already noticed `cluster`.
Status record_rival(env::ObjectStore& store, const std::string& name, const std::string& cluster,
                    const std::string& other, bool is_order_known);

// Says why a restore of `name` must not take a backup of `cluster`, and what to do.
Result<std::optional<std::string>> find_objection(env::ObjectStore& store, const std::string& name,
                                                  const std::string& cluster);

}  // namespace lockstep::api
