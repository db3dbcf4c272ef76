// The command line of `lockstep restore`.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "restore/archive/events.h"

namespace lockstep::host {

struct RestoreOptions {
  std::string archive;
  std::string history;  // A prefix of its name.
  std::string backup;   // A configuration of -auto-backup, or a backup file.
  std::string output;
  std::string extensions_path;
  restore::RestorePoint point;
  restore::EventQuery query;
  std::optional<Duration> max_age;
  bool latest = false;
  bool list = false;
  bool events = false;
  bool verify = false;
  bool help = false;
};

// RFC 3339, also with a space in place of the T. Digits beyond milliseconds are cut off.
std::optional<WallTime> parse_instant(std::string text);

std::string_view restore_usage();
Result<RestoreOptions> parse_restore_options(std::span<const std::string_view> arguments);

}  // namespace lockstep::host
