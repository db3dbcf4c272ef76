#include "wire/cluster_stamp.h"

#include <cstring>

#include "base/check.h"
#include "wire/command.h"
#include "wire/command_header.h"

namespace lockstep::wire {
namespace {

static_assert(sizeof(ClusterId) == kClusterTrailerSize);

bool has_command_flag(std::string_view command, std::uint8_t flag) {
  return (static_cast<std::uint8_t>(command[kFlagsAt]) & flag) != 0;
}

bool needs_cluster(std::string_view command) {
  return is_of_kind(command, CommandKind::backup) || is_of_kind(command, CommandKind::load) ||
         (is_of_kind(command, CommandKind::stage) && has_key(command));
}

}  // namespace

void stamp_cluster(std::string& command, ClusterId cluster) {
  if (!needs_cluster(command)) return;
  CHECK(has_command_flag(command, kLongSeedFlag));
  if (!has_command_flag(command, kClusterFlag)) {
    command.insert(command.size() - kSeedTrailerSize, kClusterTrailerSize, '\0');
    command[kFlagsAt] = static_cast<char>(command[kFlagsAt] | kClusterFlag);
  }
  std::memcpy(&command[command.size() - kTrailersSize], &cluster, sizeof cluster);
}

ClusterId stamped_cluster(std::string_view command) {
  ClusterId cluster;
  if (has_command_flag(command, kClusterFlag))
    std::memcpy(&cluster, &command[command.size() - kTrailersSize], sizeof cluster);
  return cluster;
}

}  // namespace lockstep::wire
