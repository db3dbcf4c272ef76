// What `lockstepd run` takes from the environment variables of a container: those of rqlite's
// image, with the same defaults, so that its compose files and charts work with ours. A flag on the
// command line wins over its variable. In the binary and not in a shell script, because the image
// has no shell.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "host/config/flags.h"

namespace lockstep::host {

// The value of an environment variable; "" if it is not set, or empty.
using Lookup = std::function<std::string(const char* name)>;

struct Container {
  std::vector<std::string> flags;  // to stand before those of the command line, which then win
  Fallback fallback;
  Duration start_delay{};
};

// `short_name` and `full_name`: of this machine, as hostname and hostname -f print them.
// Errc::invalid: a variable whose meaning we do not have, or a delay that is none.
Result<Container> read_container(const Lookup& lookup, const std::string& short_name,
                                 const std::string& full_name);

// `hostname` and `hostname -f`: the latter is what a stateful set's nodes know each other by.
std::string short_host_name();
std::string full_host_name();

}  // namespace lockstep::host
