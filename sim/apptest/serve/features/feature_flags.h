// The flags of `serve` and `test` that turn on parts of the product. They have the names and the
// file formats of lockstepd, and are read by its code.
#pragma once

#include <array>
#include <string_view>
#include <vector>

#include "base/flags/command_line.h"
#include "base/result.h"
#include "sim/apptest/app/session.h"

namespace lockstep::sim {

// They are applied in this order, because a database may need an extension.
inline constexpr auto kFeatureValueFlags =
    std::to_array<std::string_view>({"--extensions-path", "--auth", "--cdc-config", "--database"});
inline constexpr auto kFeatureSwitches =
    std::to_array<std::string_view>({"--concurrent-transactions", "--stream-foreign-keys"});

inline constexpr std::string_view kFeatureFlagsHelp =
    R"(  --database FILE        start from this SQLite file or SQL dump, which is not changed
  --cdc-config VALUE     capture changes: feed, the http:// URL of a webhook on this machine's
                         loopback interface, or a JSON file with these settings, as for lockstepd
  --auth FILE            the users and their permissions, as for lockstepd
  --extensions-path LIST
                         SQLite extensions for the nodes and the invariants, as for lockstepd
  --concurrent-transactions, --stream-foreign-keys
                         turn on the cluster setting of that name
)";

// Removes these flags from `given`, reads their files into `session`, and loads the extensions into
// this process. Returns the flags for a replay command, each with a space before it. An error names
// the flag.
Result<std::string> take_feature_flags(std::vector<Argument>& given, SessionOptions& session);

}  // namespace lockstep::sim
