// The command line of `lockstep restore`.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/archive/restore.h"

namespace lockstep::host {

struct RestoreOptions {
  std::string archive;
  std::string history;  // A prefix of its name.
  std::string output;
  node::RestorePoint point;
  bool latest = false;
  bool list = false;
  bool help = false;
};

std::string_view restore_usage();
Result<RestoreOptions> parse_restore_options(std::span<const std::string_view> arguments);

}  // namespace lockstep::host
