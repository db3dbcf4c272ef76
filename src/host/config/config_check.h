// What a set of flags must satisfy as a whole, beyond each flag's own form.
#pragma once

#include <string>

#include "base/result.h"
#include "host/config/flags.h"

namespace lockstep::host {

// Errc::invalid with one line that names the flags at odds.
Status check_config(const Config& config);

// There are files that a running node reads again on SIGHUP.
bool reads_again(const Config& config);

}  // namespace lockstep::host
