// The warnings of GET /status, as a metric. They are found by name in the page itself, so a new
// warning has its metric without further code, and docs/alerts.yml has one rule for all of them.
//
// A warning is a string whose key is `differs`, `out_of_service` or `waits_for`, or ends in
// `warning`, `error` or `trouble`. It is empty or absent while all is well.
#pragma once

#include <string_view>

#include "api/admin/metrics_text.h"

namespace lockstep::api {

// Writes the family lockstep_status_warning. `status` is the body of GET /status.
void write_status_warnings(MetricsText& out, std::string_view status);

}  // namespace lockstep::api
