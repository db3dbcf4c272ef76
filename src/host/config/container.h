// What `lockstepd run` takes from the environment variables of a container: those of rqlite's
// image, with the same defaults, so that its compose files and charts work with ours. A flag on the
// command line wins over its variable. In the binary and not in a shell script, because the image
// has no shell.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "host/config/container_data.h"
#include "host/config/flags.h"
#include "host/config/launch.h"

namespace lockstep::host {

// Returns the value of an environment variable, or nothing if it is not set.
using Lookup = std::function<std::optional<std::string>(const char* name)>;

struct ContainerHost {
  std::string short_name;  // as `hostname` prints it
  std::string full_name;   // as `hostname -f` prints it
  DefaultDataDirectory data;
};

struct Container {
  std::vector<std::string> flags;  // to stand before those of the command line
  Fallback fallback;
  Duration start_delay{};
  Launch launch;
  std::string data_warning;  // to log if the node uses fallback.data_folder
  // For check_data_directory(): where the data is if a setting is mistyped, and why
  // fallback.data_folder may not be what was meant.
  std::vector<std::string> usual_data_places;
  std::string data_doubt;
};

// A variable is ignored if `arguments`, the command line, has its flag. Errc::invalid names a
// variable that is not supported, an empty listen address, or an invalid delay.
Result<Container> read_container(const Lookup& lookup, const ContainerHost& host,
                                 std::span<const std::string_view> arguments);

// `hostname` and `hostname -f`: the latter is what a stateful set's nodes know each other by.
std::string short_host_name();
std::string full_host_name();

}  // namespace lockstep::host
