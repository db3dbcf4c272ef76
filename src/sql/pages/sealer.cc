#include "sql/pages/sealer.h"

#include "base/check.h"

namespace lockstep::sql {

std::optional<std::uint32_t> Sealer::next() const {
  if (!seals_all_) return overlay_.next_changed(done_);
  return done_ < overlay_.pages() ? std::optional(done_ + 1) : std::nullopt;
}

Status Sealer::fill(wire::PageEntryWriter& entry, const Limits& limits) {
  std::size_t reads = 0;
  for (; digest_.pages > overlay_.pages(); --digest_.pages) {
    if (++reads > limits.pages_read) return {};
    if (digest_.pages == kLockPage) continue;
    TRY_ASSIGN(const std::uint64_t hash, overlay_.old_page_hash(digest_.pages));
    digest_.hash -= hash;
  }
  while (const auto number = next()) {
    done_ = *number;
    if (done_ == kLockPage) continue;
    TRY(seal_page(done_, entry));
    if (++reads >= limits.pages_read || entry.bytes() >= limits.bytes ||
        entry.diffs() >= limits.diffs)
      break;
  }
  return {};
}

Status Sealer::seal_page(std::uint32_t number, wire::PageEntryWriter& entry) {
  const bool is_new = number > digest_.pages;
  Page before;
  Page after;
  if (is_new)
    before.fill(0);
  else
    TRY(overlay_.read_old_page(number, before));
  TRY(overlay_.read_page(number, after));
  diff_.clear();
  wire::append_diff(before, after, diff_);
  if (diff_.empty() && !is_new) return {};
  if (is_new)
    digest_.pages = number;
  else
    digest_.hash -= page_hash(number, before);
  digest_.hash += page_hash(number, after);
  // A wrong diff in the log would stop every replica.
  CHECK(wire::apply_diff(diff_, before) && before == after);
  entry.add(number, diff_);
  return {};
}

}  // namespace lockstep::sql
