// What a set of flags must satisfy as a whole, beyond each flag's own form.
#pragma once

#include <string>

#include "base/result.h"
#include "host/config/flags.h"

namespace lockstep::host {

// Errc::invalid with one line that names the flags at odds.
Status check_config(const Config& config);

// Refuses a read replica that has neither data nor a way to find a cluster. The node would notice
// that only after it has created its data directory.
Status check_new_replica(const Config& config);

}  // namespace lockstep::host
