#include "node/consensus/deferred_entries.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <variant>

namespace lockstep::node {
namespace {

// Extends `earlier` by the entries of `later`, if they follow its own directly.
bool join_appends(raft::Message& earlier, const raft::Message& later, LogIndex first_deferred) {
  auto* const first = std::get_if<raft::Append>(&earlier.body);
  const auto* const second = std::get_if<raft::Append>(&later.body);
  if (first == nullptr || second == nullptr || earlier.term != later.term) return false;
  // A message with older entries may already have the largest size.
  if (first->prev.index.next() < first_deferred) return false;
  if (first->prev.index + first->count != second->prev.index) return false;
  first->count += second->count;
  first->commit = second->commit;
  first->round = second->round;
  return true;
}

}  // namespace

void DeferredEntries::take(raft::Effects& effects) {
  const raft::Write& write = writes.emplace_back(std::move(effects.write.value()));
  effects.write.reset();
  for (const raft::Entry& entry : write.entries) bytes += entry.payload.size();
  const LogIndex first = writes.front().entries.at(0).index;
  for (raft::Message& message : std::exchange(effects.messages, {})) {
    const auto newest_first = std::views::reverse(messages);
    const auto last = std::ranges::find(newest_first, message.to, &raft::Message::to);
    if (last == newest_first.end() || !join_appends(*last, message, first))
      messages.push_back(std::move(message));
  }
}

bool DeferredEntries::must_precede(const raft::Effects& effects) const {
  const LogIndex first = writes.front().entries.at(0).index;
  const auto may_pass = [first](const raft::Message& message) {
    const auto* const append = std::get_if<raft::Append>(&message.body);
    return append != nullptr && append->count == 0 && append->prev.index < first;
  };
  return effects.write || effects.status_changed ||
         !std::ranges::all_of(effects.messages, may_pass);
}

}  // namespace lockstep::node
