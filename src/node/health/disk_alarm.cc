#include "node/health/disk_alarm.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bugs.h"
#include "sql/space_errors.h"
#include "wire/page_diff.h"

namespace lockstep::node {
namespace {

// With less room than this, a write with an idempotency key is refused unless it is a deletion.
constexpr std::uint64_t kExhaustedBytes = 1280U << 10U;
// If the file can grow by more, or by a tenth of its disk, a refusal is the fault of the write.
constexpr std::uint64_t kHealthyGrowthBytes = 64U << 20U;
// The alert waits for a minute, so one refusal never raises it.
constexpr Duration kRefusalCountsFor = seconds(30);
constexpr Duration kCapacityLogInterval = std::chrono::hours(1);

std::uint64_t growth_bytes(wire::Room room, const sql::DatabaseStatus& database) {
  const std::uint64_t most = room.pages_max == 0 ? UINT32_MAX : room.pages_max;
  return (most - std::min<std::uint64_t>(most, database.pages)) * wire::kPageSize;
}

}  // namespace

void DiskAlarm::update(const Sample& sample) {
  update_capacity(sample);
  update_refusals(sample);
}

void DiskAlarm::update_refusals(const Sample& sample) {
  const sql::DatabaseStatus& database = sample.database;
  const TimePoint now = env_.clock.now();
  const std::uint64_t growth = growth_bytes(sample.quorum, database);
  const std::uint64_t reusable = std::uint64_t{database.free_pages} * wire::kPageSize;
  if (std::exchange(refusals_, database.space_refusals) != database.space_refusals)
    refused_at_ = now;
  const bool is_healthy = growth >= std::min(kHealthyGrowthBytes, sample.disk_bytes / 10) &&
                          !LOCKSTEP_BUG(oversized_write_raises_alarm);
  if (is_healthy || (refused_at_ && now - *refused_at_ >= kRefusalCountsFor)) refused_at_.reset();
  // A follower stays silent unless its own disk is among those that set the quota.
  const bool is_own_disk = growth_bytes(sample.own, database) < growth + kExhaustedBytes;
  const bool is_exhausted =
      growth + reusable < kExhaustedBytes && !LOCKSTEP_BUG(full_disk_needs_refusal);
  const bool was_full = !std::exchange(status_.full_warning, {}).empty();
  if ((is_exhausted || refused_at_) && (sample.leads || is_own_disk)) {
    status_.full_warning = fmt::format(
        "writes are refused because {} full: the database has {}, and can grow by {}. Reads and "
        "small deletes still work. Delete rows in small batches, or grow the disks",
        is_own_disk ? "this node's disk is" : "the disks of other voters are",
        sql::disk_size_text(std::uint64_t{database.pages} * wire::kPageSize),
        sql::disk_size_text(growth));
    if (!was_full) env_.log.write(LogLevel::warning, "node", status_.full_warning);
  } else if (was_full) {
    env_.log.write(LogLevel::info, "node",
                   fmt::format("the database has room for {} of writes again",
                               sql::disk_size_text(growth + reusable)));
  }
}

// If a load fits beside the database, so does a VACUUM, and so does -auto-restore in its place.
// A backup has the free pages too, but VACUUM writes only the pages in use.
void DiskAlarm::update_capacity(const Sample& sample) {
  const std::uint64_t database = std::uint64_t{sample.database.pages} * wire::kPageSize;
  const std::uint64_t used = sample.disk_bytes - std::min(sample.disk_bytes, sample.writable_bytes);
  status_.needed_bytes = sample.disk_bytes == 0 ? 0 : used + sql::kCopiesOfLoad * database;
  status_.capacity_warning.clear();
  if (status_.needed_bytes <= sample.disk_bytes) return;
  const std::uint64_t unused =
      std::min(database, std::uint64_t{sample.database.free_pages} * wire::kPageSize);
  const bool can_vacuum = used + sql::kCopiesOfLoad * (database - unused) <= sample.disk_bytes;
  status_.capacity_warning = fmt::format(
      "the database of {} is too large to be restored {}safely on this disk of {}, of which {} are "
      "in use. {}. Until then, a recovery may need `lockstep import`",
      sql::disk_size_text(database), can_vacuum ? "" : "or vacuumed ",
      sql::disk_size_text(sample.disk_bytes), sql::disk_size_text(used),
      can_vacuum ? fmt::format("Run VACUUM, which fits on this disk and releases {} of free pages",
                               sql::disk_size_text(unused))
                 : fmt::format("Grow the disk to more than {}, or shrink the database",
                               sql::disk_size_text(status_.needed_bytes)));
  const TimePoint now = env_.clock.now();
  if (capacity_logged_at_ && now - *capacity_logged_at_ < kCapacityLogInterval) return;
  capacity_logged_at_ = now;
  env_.log.write(LogLevel::warning, "node", status_.capacity_warning);
}

}  // namespace lockstep::node
