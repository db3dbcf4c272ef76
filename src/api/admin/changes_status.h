// Change data capture in /status, /metrics and /debug/vars, with rqlite's names where it has any.
#pragma once

#include <string>
#include <vector>

#include "api/admin/metrics_text.h"
#include "api/request/context.h"

namespace lockstep::api {

// The object "cdc" of /status. Precondition: HandlerOptions::changes is set.
std::string changes_json(const Context& context);
// The object "store.cdc".
std::string changes_store_json(const Context& context);
// These two report nothing without -cdc-config.
void write_changes(MetricsText& out, const Context& context);
std::vector<DebugVar> changes_vars(const Context& context);

}  // namespace lockstep::api
