// The part of Repair that overwrites the database, if the snapshot does not fit beside it
// (node/snapshot/space_gate.h).
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "node/health/repair.h"
#include "node/snapshot/snapshot_room.h"

namespace lockstep::node {

Result<std::unique_ptr<Repair>> Repair::plan_reuse(env::Env env, const NodeOptions& options,
                                                   const ReusePermit& permit) {
  TRY_ASSIGN(auto repair, plan(env, options, true, {Errc::refused, "its log names no other node"}));
  if (repair->damage_) return fail(Errc::refused, "its Raft log is damaged");
  if (std::string obstacle = repair->obstacle_to_reuse(); !obstacle.empty())
    return fail(Errc::refused, std::move(obstacle));
  repair->is_only_stale_ = true;
  repair->permit_ = permit;
  return repair;
}

std::string Repair::obstacle_to_reuse() const {
  if (migration_) return "the migration from release 0.1.0 is unfinished";
  return is_recovering_ && !LOCKSTEP_BUG(reuse_during_recovery) ? kRecoveryObstacle : "";
}

// Nothing else has the database open: the node is destroyed, and no transfer is in progress.
void Repair::reuse_database(const ReusePermit& permit) {
  if (working_ || finished_ || (!damage_ && !database_damaged_)) return;
  working_ = true;
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [&disk = env_.disk, permit] { return reuse_database_file(disk, permit); },
      life_.guard([this, permit](Status status) {
        working_ = false;
        if (!status) return reuse_failed(std::move(status).error());
        env_.log.write(LogLevel::info, "snapshot",
                       "overwriting the database with a snapshot. This node does not vote or serve "
                       "requests until the snapshot is installed");
        database_damaged_ = true;
        overdue_.over();
        least_ = std::max(least_, permit.confirmed);
        const auto source = std::ranges::find(peers_, permit.source, &Peer::id);
        snapshot_turn_ = static_cast<std::size_t>(source - peers_.begin());
        ticker_.poke();
      }));
}

void Repair::reuse_failed(Error error) {
  if (error.code != Errc::refused && error.code != Errc::no_space)
    return finish(std::unexpected(std::move(error)));
  env_.log.write(LogLevel::warning, "snapshot", "keeping the database: " + error.text);
  if (is_only_stale_) finish({});
}

}  // namespace lockstep::node
