// The output of `lockstepd -h`. ci/docs/flags_page turns it into docs/reference/flags.md and relies
// on the layout: a section title ends with a colon, an entry is indented by two spaces, and its
// description is one line indented by six. Nothing in it may depend on the machine.
#include <fmt/format.h>

#include <string>
#include <string_view>

#include "host/config/flag_table.h"
#include "host/config/flags.h"

namespace lockstep::host {
namespace {

constexpr std::string_view kHelpUsage =
    "lockstepd runs one node of a replicated SQLite database with rqlite's HTTP API.\n"
    "\n"
    "Usage:\n"
    "  lockstepd [flags] <data directory>\n"
    "      Run a node. Flags come first. A boolean flag is written -fk or -fk=false. A duration "
    "needs a unit, as in 500ms, 10s, 1h or 7d. A size is a number of bytes or has a unit: kB, MB, "
    "GB "
    "and TB are powers of 1000, and KiB, MiB, GiB and TiB (or K, M, G and T) of 1024.\n"
    "  lockstepd run [flags] [data directory]\n"
    "      Run a node in a container, with defaults from the environment. Flags take precedence.\n"
    "  lockstepd probe [path] [[https://][user:password@]host:port]\n"
    "      Request /readyz, or the given path, from a node (HTTP_ADDR or localhost:4001). The exit "
    "code is 0 for a 2xx status, 1 for any other outcome and 2 for wrong arguments. For HTTPS it "
    "accepts -http-ca-cert, -http-cert, -http-key and -insecure.\n"
    "  lockstepd import <source> <data directory>\n"
    "      Create a data directory from an rqlite data directory or a SQLite file. See lockstepd "
    "import -h.\n"
    "  lockstepd restore --archive <file> ...\n"
    "      Rebuild a SQLite file from an archive. See lockstepd restore -h.\n";

constexpr std::string_view kHelpEnd =
    "\n"
    "Information:\n"
    "  -version\n"
    "      Print the version and exit.\n"
    "  -h, -help\n"
    "      Print this help and exit.\n"
    "\n"
    "Environment of lockstepd run:\n"
    "  NODE_ID\n"
    "      Sets -node-id. (default the host name)\n"
    "  HTTP_ADDR\n"
    "      Sets -http-addr. (default 0.0.0.0:4001)\n"
    "  HTTP_ADV_ADDR\n"
    "      Sets -http-adv-addr. (default the fully qualified host name, if the listen address is a "
    "wildcard)\n"
    "  RAFT_ADDR\n"
    "      Sets -raft-addr. (default 0.0.0.0:4002)\n"
    "  RAFT_ADV_ADDR\n"
    "      Sets -raft-adv-addr. (default as for HTTP_ADV_ADDR)\n"
    "  DATA_DIR\n"
    "      Sets the data directory. The default is /rqlite/file/data instead if that holds data or "
    "/rqlite/file is a mounted volume, unless /lockstep/file/data already holds data. (default "
    "/lockstep/file/data)\n"
    "  ENABLE_FK\n"
    "      Sets -fk. Any value turns it on, except false, f and 0. (default false)\n"
    "  START_DELAY\n"
    "      Delay before the node starts, in seconds (5, 0.5) or as a duration (500ms). (default "
    "0)\n";

}  // namespace

std::string help_text() {
  std::string help(kHelpUsage);
  const Config defaults;
  for (const FlagGroup& group : flag_groups()) {
    help += fmt::format("\n{}:\n", group.title);
    for (const flag_kinds::Flag& flag : group.flags) {
      help += fmt::format("  -{}{}{}\n      {}", flag.name, flag.argument.empty() ? "" : " ",
                          flag.argument, flag.meaning);
      if (const std::string shown = flag.show(defaults); !shown.empty())
        help += fmt::format(" (default {})", shown);
      help += '\n';
    }
  }
  return help.append(kHelpEnd);
}

}  // namespace lockstep::host
