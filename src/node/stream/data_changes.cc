#include "node/stream/data_changes.h"

#include <algorithm>
#include <cstddef>

#include "base/check.h"
#include "base/instruments.h"
#include "node/consensus/consensus.h"
#include "wire/page_entry.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kKeyOnlyEntriesMax{"key_only_entries_max", 1'024};

}  // namespace

void DataChanges::note_key_only(LogIndex at) {
  CHECK(key_only_.empty() || key_only_.back() < at);
  key_only_.push_back(at);
  if (key_only_.size() > kKeyOnlyEntriesMax()) key_only_.pop_front();
}

bool DataChanges::may_be_in(LogIndex at) const {
  if (std::ranges::binary_search(key_only_, at)) return false;
  const auto entries = consensus_.cache().get(at, 1);
  if (!entries) return true;
  if (entries->front().kind != raft::EntryKind::pages) return false;
  const auto pages = wire::decode_page_entry(entries->front().payload.view());
  return !pages || !pages->changes.empty();
}

bool DataChanges::has_any_after(LogIndex index) const {
  for (LogIndex at = index.next(); at <= consensus_.core().last_index(); at = at.next())
    if (may_be_in(at)) return true;
  return false;
}

}  // namespace lockstep::node
