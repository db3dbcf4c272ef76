// The drills of the archive and of backups pass, and find each of their injected bugs.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "base/bugs.h"
#include "sim/features/backup/archive_drills.h"
#include "sim/features/backup/choice_drills.h"
#include "sim/features/backup/identity_drills.h"
#include "sim/features/backup/key_drill.h"
#include "sim/features/backup/restore_drills.h"
#include "sim/features/backup/settings_drill.h"
#include "sim/features/backup/upload_drills.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Drill = void (*)(const BackupSite&, Rng);

void run_clock_drill_with_listings(const BackupSite& site, Rng rng) {
  run_clock_drill(site, rng, true);
}

void run_clock_drill_without_listings(const BackupSite& site, Rng rng) {
  run_clock_drill(site, rng, false);
}

// Returns the first violation in that many seeds, or "".
std::string first_violation(Drill drill, std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    EventQueue queue;
    Trace trace;
    Violations violations;
    SimStore store(queue, trace, Rng(seed), {});
    drill({queue, trace, violations, store, calm_swarm().node}, Rng(seed));
    if (const auto& found = violations.first()) return found->rule + ": " + found->text;
  }
  return "";
}

void expect_found(Drill drill, const char* bug, const char* invariant) {
  switch_bug_on(bug_named(bug));
  const std::string found = first_violation(drill, 20);
  switch_bug_on(Bug::none);
  EXPECT_TRUE(found.starts_with(invariant)) << bug << ": " << found;
}

TEST(BackupDrills, a_staging_copy_wins_no_recovery) {
  EXPECT_EQ(first_violation(run_staging_drill, 2), "");
  EXPECT_EQ(first_violation(run_shared_backup_drill, 2), "");
  constexpr const char* kInvariant = "recovery chose the wrong cluster";
  for (const char* bug : {"staging_copy_forgotten", "restore_not_recorded",
                          "verify_checks_the_copy", "restore_writes_to_source"})
    expect_found(run_staging_drill, bug, kInvariant);
  expect_found(run_shared_backup_drill, "staging_backup_forgotten", kInvariant);
}

TEST(BackupDrills, a_clone_adds_nothing_to_a_history_that_began_after_it_was_noticed) {
  EXPECT_EQ(first_violation(run_clone_drill, 20), "");
  expect_found(run_clone_drill, "cloned_history_continued", "recovery chose the wrong cluster");
}

TEST(BackupDrills, a_backup_from_a_clock_that_ran_ahead_wins_no_restore) {
  EXPECT_EQ(first_violation(run_clock_drill_with_listings, 2), "");
  EXPECT_EQ(first_violation(run_clock_drill_without_listings, 2), "");
  expect_found(run_clock_drill_with_listings, "backup_named_by_clock", "good backup lost");
  expect_found(run_clock_drill_without_listings, "greatest_backup_name_wins", "good backup lost");
  expect_found(run_clock_drill_with_listings, "future_backup_is_fresh", "backup status is wrong");
}

TEST(BackupDrills, keys_can_be_rotated_and_lost) {
  EXPECT_EQ(first_violation(run_key_drill, 2), "");
  expect_found(run_key_drill, "rotation_skips_encryption", "backup readable without its key");
  expect_found(run_key_drill, "key_rotation_unnoticed", "commit not backed up in time");
  expect_found(run_key_drill, "old_key_reported_unneeded", "backup status is wrong");
  expect_found(run_key_drill, "undecryptable_backup_replaced", "good backup lost");
  expect_found(run_key_drill, "missing_key_unreported", "backup status is wrong");
  expect_found(run_key_drill, "lost_key_blocks_archive", "archive does not catch up");
}

TEST(BackupDrills, the_archive_survives_a_backlog_damage_and_old_disks) {
  for (const Drill drill : {run_backlog_drill, run_gap_drill, run_resumed_base_drill,
                            run_damage_drill, run_retention_drill, run_forked_history_drill,
                            run_restore_point_drill, run_old_disks_drill})
    EXPECT_EQ(first_violation(drill, 2), "");
  expect_found(run_backlog_drill, "archive_follower_forgets", "archive loses part of its window");
  expect_found(run_restore_point_drill, "restore_drops_settings",
               "restored cluster has other settings");
}

TEST(BackupDrills, a_recovery_restores_the_settings_of_its_point) {
  EXPECT_EQ(first_violation(run_settings_drill, 10), "");
  for (const char* bug : {"backup_misses_changed_setting", "archive_misses_changed_setting",
                          "restore_drops_carried_settings"})
    expect_found(run_settings_drill, bug, "restored cluster has other settings");
}

TEST(BackupDrills, old_disks_that_repeat_a_term_do_not_cost_the_newer_backup) {
  EXPECT_EQ(first_violation(run_repeated_term_drill, 10), "");
  expect_found(run_repeated_term_drill, "backup_owned_by_position", "good backup lost");
}

TEST(BackupDrills, backups_are_timely_and_restores_overwrite_nothing) {
  for (const Drill drill : {run_schedule_drill, run_deposed_leader_drill, run_unusable_backup_drill,
                            run_restore_race_drill})
    EXPECT_EQ(first_violation(drill, 2), "");
  expect_found(run_unusable_backup_drill, "unreadable_backup_absent", "ready without the backup");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
