// Turns the top layer of an overlay into the diffs of log entries, one bounded entry at a time.
#pragma once

#include <cstdint>
#include <string>

#include "sql/pages/overlay.h"
#include "wire/page_entry.h"

namespace lockstep::sql {

class Sealer {
 public:
  // `before` describes the database under the top layer. If it has no pages, every page of the
  // overlay is sealed. The overlay outlives the sealer and is not written meanwhile.
  Sealer(Overlay& overlay, PageDigest before)
      : overlay_(overlay), digest_(before), seals_all_(before.pages == 0) {}

  // The limits of one entry. By default, only the format limits it.
  struct Limits {
    std::size_t bytes = SIZE_MAX;
    std::size_t diffs = wire::kEntryDiffsMax;
    std::size_t pages_read = SIZE_MAX;
  };

  // Adds diffs to `entry` until it reaches a limit. Each diff is checked by applying it. Failures
  // are the overlay's.
  Status fill(wire::PageEntryWriter& entry, const Limits& limits);
  [[nodiscard]] bool is_finished() const { return digest_.pages <= overlay_.pages() && !next(); }
  // The database after the entries so far.
  [[nodiscard]] PageDigest digest() const { return digest_; }

 private:
  [[nodiscard]] std::optional<std::uint32_t> next() const;
  Status seal_page(std::uint32_t number, wire::PageEntryWriter& entry);

  Overlay& overlay_;
  PageDigest digest_;
  const bool seals_all_;
  std::uint32_t done_ = 0;  // The last page that has been sealed.
  std::string diff_;
};

}  // namespace lockstep::sql
