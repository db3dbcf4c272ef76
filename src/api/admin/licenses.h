// GET /licenses: the terms under which the program may be used, and those of what is built into it.
#pragma once

#include <string_view>

#include "api/request/context.h"

namespace lockstep::api {

// Made of LICENSE and of the sources' own texts when the program is built.
extern const std::string_view kLicenses;

void serve_licenses(Context& context, ExchangePtr exchange);

}  // namespace lockstep::api
