// Only a drain of the WAL that outlasts the takeover excuses a COMMIT that has missed it.
#include "sim/features/service/late_commits.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace lockstep::sim {
namespace THIS_FILE {

constexpr TimePoint kElected = TimePoint{} + seconds(10);
constexpr TimePoint kSent = kElected - milliseconds(200);

// Machine 0 is elected with entry 8, and machine 1 is seen some time later. The takeover lasts for
// a second, and the WAL may have 1,000 bytes.
LateCommits seen_after(Duration delay, std::uint64_t applied, std::uint64_t wal_bytes) {
  LateCommits commits(seconds(1), 1'000);
  commits.observe(kElected, {.leads_in = Term{2}, .last = LogIndex{8}, .applied = LogIndex{7}});
  commits.observe(kElected + milliseconds(10),
                  {.leads_in = Term{2}, .last = LogIndex{9}, .applied = LogIndex{8}});
  commits.observe(kElected + delay,
                  {.machine = 1, .applied = LogIndex{applied}, .wal_bytes = wal_bytes});
  return commits;
}

TEST(LateCommits, a_paused_applier_excuses_only_its_own_commits_to_the_old_leader) {
  const LateCommits commits = seen_after(seconds(1), 7, 750);
  EXPECT_TRUE(commits.has_missed_takeover(1, kSent));
  EXPECT_FALSE(commits.has_missed_takeover(0, kSent));
  EXPECT_FALSE(commits.has_missed_takeover(1, kElected + milliseconds(100)));
}

TEST(LateCommits, a_pause_that_ends_within_the_takeover_is_no_excuse) {
  EXPECT_FALSE(seen_after(milliseconds(900), 7, 750).has_missed_takeover(1, kSent));
}

TEST(LateCommits, a_node_that_has_applied_the_leaders_first_entry_has_no_excuse) {
  EXPECT_FALSE(seen_after(seconds(1), 8, 750).has_missed_takeover(1, kSent));
}

TEST(LateCommits, an_applier_that_lags_without_a_full_wal_has_no_excuse) {
  EXPECT_FALSE(seen_after(seconds(1), 7, 749).has_missed_takeover(1, kSent));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
