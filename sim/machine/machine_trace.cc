// The trace events of a Machine's disk and Raft state.
#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/machine/machine.h"

namespace lockstep::sim {

void Machine::trace_disk(std::string_view op, std::string_view file, std::uint64_t offset,
                         std::string_view bytes) {
  // The `exit` and `power_loss` events cover these.
  if (op == "kill_process" || op == "lose_power") return;
  std::string type(op == "no room" ? "no space" : op);
  std::ranges::replace(type, ' ', '_');
  TraceFields fields;
  if (!file.empty()) fields.emplace_back("file", file);
  if (op == "rename") {
    fields.emplace_back("to", bytes);
  } else if (op == "truncate") {
    fields.emplace_back("size", offset);
  } else {
    if (op == "read" || offset > 0 || !bytes.empty()) fields.emplace_back("offset", offset);
    if (!bytes.empty()) fields.emplace_back("bytes", bytes.size());
  }
  trace_.emit(EventKind::disk, type, options_.number, std::move(fields));
}

void Machine::trace_power_loss(Loss loss) {
  constexpr std::array kLosses = {"all", "suffix", "some_writes", "some_512B_sectors",
                                  "some_4KiB_sectors"};
  std::string unsynced;
  const std::vector<std::string> names = disk_.unsynced();
  for (const std::string& name : std::set(names.begin(), names.end())) {
    // SQLite's temporary files are never synced, and never read after a restart.
    if (!name.starts_with("tmp.sqlite-")) unsynced += (unsynced.empty() ? "" : ",") + name;
  }
  TraceFields fields;
  if (!unsynced.empty())
    fields = {{"unsynced", unsynced}, {"loses", kLosses.at(static_cast<std::size_t>(loss))}};
  trace_.emit(EventKind::fault, "power_loss", options_.number, std::move(fields));
}

void Machine::trace_raft_state() {
  if (running()) process_->tracer.observe(trace_, options_.number, *process_->node);
}

}  // namespace lockstep::sim
