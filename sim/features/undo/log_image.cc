#include "sim/features/undo/log_image.h"

#include "base/check.h"
#include "sim/oracles/committed_log.h"

namespace lockstep::sim {

std::optional<std::string> LogImage::at(LogIndex index) {
  CHECK(index >= index_);
  const EntryAt entry_at = committed_entries(world_.raft_oracle(), world_.wire_oracle());
  while (index_ < index) {
    index_ = index_.next();
    const raft::Entry* const entry = entry_at(index_);
    if (entry == nullptr) return std::nullopt;
    if (entry->kind != raft::EntryKind::pages) continue;
    const wire::PageEntry pages = wire::decode_page_entry(entry->payload.view()).value();
    if (pages.header.begins) run_.clear();
    run_.push_back(pages);
    if (!pages.header.commits) continue;
    for (const wire::PageEntry& each : run_) apply(each);
    run_.clear();
  }
  return file_;
}

void LogImage::apply(const wire::PageEntry& entry) {
  if (entry.header.from_scratch) file_.clear();
  file_.resize(std::size_t{entry.header.pages} * wire::kPageSize);
  wire::Page page;
  for (const auto& [number, diff] : entry.changes) {
    const std::size_t offset = (number - std::size_t{1}) * wire::kPageSize;
    file_.copy(page.data(), page.size(), offset);
    CHECK(wire::apply_diff(diff, page));
    file_.replace(offset, page.size(), page.data(), page.size());
  }
}

}  // namespace lockstep::sim
