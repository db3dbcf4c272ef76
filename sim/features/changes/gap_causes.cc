#include "sim/features/changes/gap_causes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/oracles/sqlite_file.h"

namespace lockstep::sim {
namespace {

// A row's position is the size of all earlier rows, and each counts 32 bytes besides its events.
std::uint64_t bytes_ever_logged(std::string file) {
  const auto rows = SqliteFile(std::move(file))
                        .rows(
                            "SELECT position + length(events) + 32 FROM sqlite_lockstep_changes "
                            "WHERE id > 0 ORDER BY id DESC LIMIT 1");
  return rows.empty() ? 0 : std::stoull(rows[0][0]);
}

}  // namespace

// No run writes enough to reach the default of 256 MiB.
bool GapCauses::has_small_retention() const {
  return retention_bytes_ < (std::uint64_t{256} << 20U);
}

void GapCauses::proposed(std::uint64_t index, bool lacks_space) {
  newest_ = std::max(newest_, index);
  if (lacks_space) without_space_.insert(index);
}

// The events that a commit has dropped are stored nowhere, so their size cannot be checked.
bool GapCauses::explains_incomplete(std::uint64_t index, std::string_view error) const {
  if (error.contains("for lack of disk space"))
    return without_space_.contains(index) || has_small_retention();
  return has_small_retention() &&
         error.contains(fmt::format("exceeds the limit of {} bytes", retention_bytes_ / 2));
}

bool GapCauses::note_removal(std::uint64_t after) {
  if (without_space_.upper_bound(after) != without_space_.end()) return true;
  if (!has_small_retention()) return false;
  removals_[newest_] = std::max(removals_[newest_], after);
  added_.try_emplace(after);
  added_.try_emplace(newest_);
  return true;
}

std::string GapCauses::objection_at(std::uint64_t index,
                                    const std::function<std::string()>& database_file) {
  if (!added_.contains(index)) return "";
  const std::uint64_t end = added_[index] = bytes_ever_logged(database_file());
  if (!removals_.contains(index)) return "";
  const std::uint64_t after = removals_.at(index);
  const std::uint64_t begin = added_.at(after);
  // A removal frees up to a quarter of the limit more than it must.
  if (end >= begin + (retention_bytes_ / 4 * 3)) return "";
  return fmt::format(
      "changes after index {} were removed by index {}, although they took only {} bytes and "
      "retention_bytes is {}",
      after, index, end - begin, retention_bytes_);
}

}  // namespace lockstep::sim
