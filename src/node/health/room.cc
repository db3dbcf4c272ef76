#include "node/health/room.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/space_errors.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kRoomInterval{"disk_quota_interval", seconds(1)};
// For segments of the log and a write-ahead file that are still to come; on a small disk a share.
constexpr std::uint64_t kKeptBackMax = 192u << 20;
constexpr std::uint64_t kKeptBackShare = 3;
// So many pages an entry may change in any case: what is as short as most waits for room.
constexpr std::uint64_t kWritesLeast = 64;
constexpr std::uint64_t kFrameBytes = 4096 + 24;  // of a page in the write-ahead file
constexpr std::uint64_t kHomeBytes = 4096 + 64;   // and in the database, with its sums

std::uint64_t less(std::uint64_t from, std::uint64_t bytes) {
  return from - std::min(from, bytes);
}

std::uint32_t clamp(std::uint64_t pages) {
  return static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(pages, 1, std::numeric_limits<std::uint32_t>::max()));
}

// What so many of them have at least; if they are fewer, all.
std::uint32_t of_quorum(std::vector<wire::Room>& rooms, std::uint32_t wire::Room::* bound,
                        std::size_t quorum) {
  // 0 is no bound, and becomes the greatest.
  const auto reach = [bound](const wire::Room& room) { return room.*bound - 1; };
  std::ranges::sort(rooms, std::greater<>(), reach);
  return reach(rooms.at(std::min(quorum, rooms.size()) - 1)) + 1;
}

}  // namespace

std::optional<std::uint64_t> writable_bytes(wire::Room room) {
  if (room.writes_max == 0) return std::nullopt;
  return room.writes_max * sql::kCopiesOfPage * kFrameBytes;
}

Room::Room(env::Env env, NodeId self, const Consensus& consensus, const sql::Database& database,
           const Directory& directory, SpareLogFn spare_log)
    : env_(env),
      self_(std::move(self)),
      consensus_(consensus),
      database_(database),
      directory_(directory),
      spare_log_(std::move(spare_log)),
      ticker_(env, kRoomInterval(), [this] { look(); }) {}

void Room::start() {
  look();
  ticker_.start();
}

// On the lane of what needs the room, where nothing is written meanwhile: a disk that hangs is not
// asked a second time.
void Room::look() {
  if (looking_ || (LOCKSTEP_BUG(full_disk_not_measured_again) && own_.pages_max != 0 &&
                   own_.pages_max <= database_.status().pages))
    return;
  looking_ = true;
  struct Found {
    std::optional<env::Disk::Space> space;
    sql::DatabaseStatus database;
  };
  env::run_on(
      env_.lanes, {env::LaneKind::apply, 0},
      [this] { return Found{env_.disk.space(), database_.status()}; },
      life_.guard([this](const Found& found) {
        looking_ = false;
        own_ = {};
        if (found.space) weigh(*found.space, found.database);
        alarm_.update({.database = found.database,
                       .disk_bytes = found.space ? found.space->total_bytes : 0,
                       .writable_bytes = writable_bytes(own_).value_or(0),
                       .own = own_,
                       .quorum = for_entry(0),
                       .leads = consensus_.core().role() == raft::Role::leader});
      }));
}

void Room::weigh(const env::Disk::Space& space, const sql::DatabaseStatus& database) {
  // What is in use of the write-ahead file may have to grow the database yet; the rest of it will
  // be used again.
  const std::uint64_t writable = space.free_bytes + spare_log_(space.free_bytes) +
                                 less(database.wal_file_bytes, database.wal_bytes);
  const std::uint64_t kept_back = std::min(kKeptBackMax, space.total_bytes / kKeptBackShare);
  const std::uint64_t growth = less(writable, kept_back + database.wal_bytes);
  own_ = {.pages_max = clamp(database.pages + growth / (kFrameBytes + kHomeBytes)),
          .writes_max = clamp(writable / sql::kCopiesOfPage / kFrameBytes)};
}

wire::Room Room::for_entry(std::uint64_t pages) const {
  if (LOCKSTEP_BUG(room_ignored)) return {};
  const auto& membership = consensus_.core().membership();
  voters_.clear();
  for (const auto& member : membership.members) {
    if (!member.voter || member.id == self_ || !directory_.reachable(member.id)) continue;
    const auto* entry = directory_.find(member.id);
    if (entry != nullptr) voters_.push_back(entry->room);
  }
  if (membership.is_voter(self_) || voters_.empty()) voters_.push_back(own_);
  const std::uint32_t changed = of_quorum(voters_, &wire::Room::writes_max, membership.quorum());
  const std::uint64_t share = std::max(kWritesLeast, less(changed, pages));
  return {.pages_max = of_quorum(voters_, &wire::Room::pages_max, membership.quorum()),
          .writes_max = changed == 0 ? 0 : clamp(share)};
}

}  // namespace lockstep::node
