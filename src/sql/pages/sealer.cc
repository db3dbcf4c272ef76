#include "sql/pages/sealer.h"

#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::sql {
namespace {

// Bounds the time to seal and to apply an entry even if it has few diffs.
constexpr Tunable<std::uint32_t> kPagesReadPerEntry{"entry_pages_read", 8192};

}  // namespace

std::optional<std::uint32_t> Sealer::next() const {
  if (!seals_all_) return overlay_.next_changed(done_);
  return done_ < overlay_.pages() ? std::optional(done_ + 1) : std::nullopt;
}

Status Sealer::fill(wire::PageEntryWriter& entry, std::size_t bytes_max, std::size_t diffs_max) {
  std::uint32_t reads = 0;
  for (Page page; digest_.pages > overlay_.pages(); --digest_.pages) {
    if (++reads > kPagesReadPerEntry()) return {};
    if (digest_.pages == kLockPage) continue;
    TRY(overlay_.read_old_page(digest_.pages, page));
    digest_.hash -= page_hash(digest_.pages, page);
  }
  while (const auto number = next()) {
    done_ = *number;
    if (done_ == kLockPage) continue;
    TRY(seal_page(done_, entry));
    if (++reads >= kPagesReadPerEntry() || entry.bytes() >= bytes_max || entry.diffs() >= diffs_max)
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
