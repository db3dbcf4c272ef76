#include "sim/features/undo/request_counts.h"

#include <fmt/format.h>

#include <string>

#include "sim/oracles/committed_log.h"
#include "sim/world/proposals.h"
#include "sim/world/world.h"
#include "wire/attempt.h"
#include "wire/command.h"
#include "wire/joined_command.h"
#include "wire/page_entry.h"

namespace lockstep::sim {
namespace {

// A read changes nothing. A batch of queued writes counts each of its statements.
std::uint64_t count_requests(const ProposedWrite& write) {
  if (write.is_of_stream) return 1;
  const wire::Command command = wire::decode_command(write.commands.front()).value();
  if (command.kind == wire::CommandKind::strong_read) return 0;
  const bool is_queued =
      command.kind == wire::CommandKind::execute && wire::is_numbered(command.key);
  return is_queued ? command.statements.size() : 1;
}

}  // namespace

RequestCounts::RequestCounts(World& world) : world_(world) {
  watch_proposals(world, [this](const ProposedWrite& write) {
    proposed_[{write.at.index, write.at.term}] += count_requests(write);
  });
}

void RequestCounts::judge() const {
  constexpr Rule kRule{"commit miscounts its requests"};
  const EntryAt entry_at = committed_entries(world_.raft_oracle(), world_.wire_oracle());
  for (const auto& [position, requests] : proposed_) {
    const raft::Entry* const entry = entry_at(position.first);
    if (entry == nullptr || entry->term != position.second || entry->kind != raft::EntryKind::pages)
      continue;
    world_.violations().judged(kRule);
    const auto recorded = wire::request_count_in(wire::receipts_in(entry->payload.view()));
    if (recorded != requests)
      return world_.violations().report(
          world_.now(), kRule,
          fmt::format("index {} commits {} requests, but records {}", entry->index.value, requests,
                      recorded ? std::to_string(*recorded) : "no number"));
  }
}

}  // namespace lockstep::sim
