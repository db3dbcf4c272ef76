#include "chaos/run/doctor.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <map>

#include "chaos/agent/bender.h"
#include "chaos/agent/data_disk.h"
#include "chaos/agent/firewall.h"
#include "chaos/cluster/isolate.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/util/text.h"
#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

Status try_power() {
  // A folder in memory of our own mount namespace.
  TRY(run_tool({"mount", "-t", "tmpfs", "tmpfs", "/mnt"}));
  DataDisk disk("/mnt/disk", std::nullopt);
  TRY(disk.prepare());
  TRY(disk.mount_own(64u << 20));
  TRY(disk.cut_power());
  TRY(disk.restore_power());
  TRY(disk.fill());
  TRY(disk.make_room());
  return {};
}

int examine(const std::string& program) {
  const auto needing = [](const std::string& need, const Status& tried) -> Status {
    if (tried) return {};
    return fail(tried.error().code, "needs " + need + ": " + printable(tried.error().text));
  };
  const Status net = needing("nftables", Firewall(4002).try_out());
  const Status disk = needing("root, loop devices and mkfs.ext4", try_power());
  const Status clock =
      Bender::can_bend(program)
          ? Status()
          : fail(Errc::not_found,
                 "needs the chaos build of lockstepd (build/release/chaos/lockstepd); " +
                     printable(program) + " has no hooks for clock and sync faults");
  const std::map<std::string_view, const Status*> needs{
      {"net", &net}, {"messages", &net}, {"disk", &disk}, {"clock", &clock}};
  int missing = 0;
  for (const Nemesis::Kind& kind : Nemesis::kinds()) {
    const auto needed = std::ranges::find_if(needs, [&kind](const auto& each) {
      return kind.needs.contains(each.first) && !*each.second;
    });
    const bool can = needed == needs.end();
    missing += can ? 0 : 1;
    fmt::print("{:<20}{:<5}{}\n", kind.name, can ? "yes" : "no",
               can ? std::string(kind.story) : needed->second->error().text);
  }
  return missing == 0 ? 0 : 1;
}

}  // namespace

int run_doctor(const std::string& program) {
  const auto code = run_isolated([&program] { return examine(program); });
  if (code) return *code;
  fmt::print(
      "no namespaces: {}\n`lockstep-chaos run --backend=processes` still works, without network or "
      "disk faults.\n",
      code.error().text);
  return 1;
}

}  // namespace lockstep::chaos
