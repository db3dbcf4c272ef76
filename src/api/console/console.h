// The web console: the files of src/api/console/web under /console/, and /console/session, which
// tells the page what its user may do. Everything else that the page needs is in the public API.
#pragma once

#include <string_view>

#include "api/request/context.h"

namespace lockstep::api {

inline constexpr std::string_view kConsolePath = "/console";

// Returns the embedded file with this name, or an empty view if there is none. The build generates
// the definition (ci/lib/embed_console.cmake).
std::string_view console_file(std::string_view name);

void serve_console(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
