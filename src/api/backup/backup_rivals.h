// A running cluster that finds another cluster's backup in the place of its own records that in the
// object NAME.noticed-ID (backup_names.h), which holds its own ID. The backups of cluster ID may
// then be those of a staging copy, so no restore takes them by default. Release 0.3.0 ignores the
// record. A cluster that is restored from one in the record adds its own ID as a further line, so
// that the copy does not accuse production's successor in turn. All calls block, and treat a
// missing permission as a missing record.
#pragma once

#include <optional>
#include <string>

#include "env/object_store.h"

namespace lockstep::api {

// `cluster` has noticed `other`. With `is_order_known`, the earlier cluster always notices first,
// so nothing is recorded if `other` has already noticed `cluster`. Nor is anything recorded if
// `other` has inherited a notice of `cluster`.
Status record_rival(env::ObjectStore& store, const std::string& name, const std::string& cluster,
                    const std::string& other, bool is_order_known);

// Another running cluster has the ID `cluster`, which therefore notices itself.
Status record_clone(env::ObjectStore& store, const std::string& name, const std::string& cluster);
// `cluster` is restored from `source`, and takes over its notices unless `source` was noticed
// itself.
Status inherit_rivals(env::ObjectStore& store, const std::string& name, const std::string& cluster,
                      const std::string& source);

// Says why a restore of `name` must not take a backup of `cluster`, and what to do.
Result<std::optional<std::string>> find_objection(env::ObjectStore& store, const std::string& name,
                                                  const std::string& cluster);

}  // namespace lockstep::api
