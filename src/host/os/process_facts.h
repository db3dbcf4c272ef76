// Statistics of this process, as the kernel reports them.
#pragma once

#include <cstdint>

#include "api/http/process_facts.h"

namespace lockstep::host {

// What the kernel says of this process; the rest is left out.
api::ProcessFacts process_facts();

}  // namespace lockstep::host
