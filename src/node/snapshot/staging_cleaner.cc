#include "node/snapshot/staging_cleaner.h"

#include <utility>

#include "base/instruments.h"
#include "node/snapshot/snapshot_room.h"

namespace lockstep::node {
namespace {

// A leader repeats its offer with every heartbeat, and counts as heard for 5 s. A node that needs a
// snapshot therefore never passes this many checks in a row.
constexpr Tunable<Duration> kStagingCheckInterval{"snapshot_cleanup_interval", seconds(4)};
constexpr Tunable<unsigned> kUnusedChecksMin{"snapshot_cleanup_checks", 3};

}  // namespace

StagingCleaner::StagingCleaner(env::Env env, std::function<bool()> is_unused)
    : env_(env),
      is_unused_(std::move(is_unused)),
      ticker_(env, kStagingCheckInterval(), [this] { check(); }) {}

void StagingCleaner::postpone() {
  unused_checks_ = 0;
  ticker_.start();
}

// A later transfer uses the same worker, so it starts after the removal.
void StagingCleaner::check() {
  unused_checks_ = is_unused_() ? unused_checks_ + 1 : 0;
  if (unused_checks_ < kUnusedChecksMin()) return;
  ticker_.stop();
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [&disk = env_.disk] { return remove_staged_files(disk); },
      life_.guard([this](const Status& status) {
        if (status) return;
        env_.log.write(LogLevel::warning, "snapshot",
                       "could not remove the files of an unfinished snapshot transfer: " +
                           status.error().text + "; trying again");
        postpone();
      }));
}

}  // namespace lockstep::node
