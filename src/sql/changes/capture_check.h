// Tests whether this program's SQLite gives the pre-update hook the right values. Older versions,
// such as 3.46.1, give NULL for a column that ALTER TABLE added with a default, and confuse the
// columns of a table that has a virtual generated one. Behaviour is tested instead of the version,
// because the system's library may have been patched or replaced since the build.
#pragma once

#include "base/result.h"
#include "sql/changes/capture_options.h"

namespace lockstep::sql {

// Fails, with a message for the operator, if changes captured with `options` could be wrong.
Status check_capture(const CaptureOptions& options);

}  // namespace lockstep::sql
