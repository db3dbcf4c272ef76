#include "sim/report/inspect.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "sim/world/command_text.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kEntriesShown = 20;

std::string entry_content(const World& world, LogIndex index, Term term) {
  const raft::Entry* entry = world.wire_oracle().entry(index, term);
  if (entry == nullptr) return "not written or sent yet";
  if (entry->kind == raft::EntryKind::noop) return "no-op";
  if (entry->kind == raft::EntryKind::config) {
    std::string text = "membership";
    const auto membership = raft::decode_membership(entry->payload.view());
    for (const raft::Member& member : membership.value_or(raft::Membership{}).members)
      text += member.voter ? " " + member.id.value : " (" + member.id.value + ")";
    return text;
  }
  TraceEvent content;
  content.type = fmt::format("pages, {} bytes", entry->payload.size());
  const auto writes = world.write_oracle().writes(index, term);
  if (!writes.empty()) content.fields = command_fields(writes.front().command);
  if (writes.size() > 1) content.fields.emplace(content.fields.begin(), "requests", writes.size());
  return event_summary(content);
}

std::string raft_log_text(const World& world, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const std::uint64_t first = core.first_index().value;
  const std::uint64_t last = core.last_index().value;
  if (first > last) return fmt::format("log: empty; the next index is {}\n", first);
  std::string text = fmt::format("log: entries {} to {}\n  {:>6} {:>6} {:9} content\n", first, last,
                                 "index", "term", "state");
  for (LogIndex index{std::max(first, last + 1 - std::min(last, kEntriesShown))};
       index.value <= last; index = index.next()) {
    const char* state = index <= core.durable_index() ? "durable" : "pending";
    if (index <= core.commit()) state = index <= machine.node().applied() ? "applied" : "committed";
    const Term term = core.term_at(index).value_or(Term{});
    text += fmt::format("  {:6} {:6} {:9} {}\n", index.value, term.value, state,
                        entry_content(world, index, term));
  }
  return text;
}

std::string status_text(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const wire::HashPoint point = machine.node().newest_hash();
  std::string text =
      fmt::format("database: hash {:016x} at index {}\n", point.hash, point.index.value);
  if (const auto waits_for = machine.node().status().waits_for; !waits_for.empty())
    text += fmt::format("waits for: {}\n", waits_for);
  std::string matches;
  for (const raft::Member& member : core.membership().members)
    if (const auto match = core.match_index(member.id))
      matches += fmt::format(" {}={}", member.id.value, match->value);
  return matches.empty() ? text : fmt::format("{}match indexes:{}\n", text, matches);
}

std::string files_text(const SimDisk& disk) {
  const std::vector<std::string> unsynced = disk.unsynced();
  std::string text = "files:\n";
  for (const std::string& name : disk.names())
    text += fmt::format("  {:32} {:9} bytes{}\n", name, disk.contents(name).value_or("").size(),
                        std::ranges::count(unsynced, name) > 0 ? ", unsynced" : "");
  return text;
}

}  // namespace

std::string inspect_node(World& world, std::size_t number) {
  Machine& machine = world.machine(number);
  const std::string files = files_text(machine.disk());
  if (!machine.running()) return fmt::format("{} is not running\n{}", machine.name(), files);
  return fmt::format("{}, incarnation {}\n{}{}{}", machine.name(), machine.starts(),
                     status_text(machine), raft_log_text(world, machine), files);
}

}  // namespace lockstep::sim
