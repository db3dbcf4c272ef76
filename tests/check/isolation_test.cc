// Anomalies by name, in the smallest histories that have them; and the checker against the
// definitions, on many random ones.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "sim/check/txn/isolation.h"
#include "sim/check/txn/versions.h"
#include "tests/check/random_lists.h"

namespace lockstep::check {
namespace THIS_FILE {

std::set<std::string> names_at(const IsolationResult& result, Isolation isolation) {
  std::set<std::string> out;
  for (const Finding& finding : result.at(isolation).findings) {
    out.insert(anomaly_name(finding.anomaly));
  }
  return out;
}

std::set<std::string> names_in(std::string_view notation) {
  return names_at(check_isolation(lists_of(notation)), Isolation::strict_serializable);
}

using Set = std::set<std::string>;

TEST(Isolation, names_what_single_lists_show) {
  EXPECT_EQ(names_in("ax1; rx1; ax2; rx12"), Set{});
  EXPECT_EQ(names_in("!ax1; rx1"), Set{"G1a"});
  EXPECT_EQ(names_in("?ax1; rx1"), Set{});
  EXPECT_EQ(names_in("ax1 ax2; rx1; rx12"), (Set{"G1b", "G-single-item"}));
  EXPECT_EQ(names_in("ax1 ax2; rx12 ry; ay3"), Set{});
  EXPECT_EQ(names_in("!ax1; ax2; rx12"), (Set{"G1a", "dirty-update"}));
  EXPECT_EQ(names_in("ax1; ax2; ax3; rx12; rx13"), Set{"incompatible-order"});
  EXPECT_EQ(names_in("ax1 ax2; ax3; rx213"), Set{"incompatible-order"});
  EXPECT_EQ(names_in("ax1 ax2; ax3; rx23"), (Set{"incompatible-order", "G0", "G-single-item"}));
  EXPECT_EQ(names_in("ax1; ax2; rx121"), Set{"duplicate-elements"});
  EXPECT_EQ(names_in("ax1; rx17"), Set{"garbage-read"});
  EXPECT_EQ(names_in("rx1 ax1"), Set{"future-read"});
  EXPECT_EQ(names_in("ax1 rx; rx1"), Set{"internal"});
}

TEST(Isolation, names_circles_by_their_links) {
  EXPECT_EQ(names_in("ax1 ay1; ax2 ay2; rx12 ry21"), Set{"G0"});
  EXPECT_EQ(names_in("ax1 ry1; ax2 ay1; rx12 ry1"), Set{"G1c"});
  EXPECT_EQ(names_in("ax1 ay1; ax2 ry; rx12"), Set{"G-single-item"});
  EXPECT_EQ(names_in("ax1; rx1 ry; ay1; ry1 rx"), Set{"G-nonadjacent-item"});
  EXPECT_EQ(names_in("ax1 ry; ay1 rx"), Set{"G2-item"});
  EXPECT_EQ(names_in("ax0; rx0 ax1; rx0 ax2"), (Set{"G2-item", "lost-update"}));
  // A single transaction that reads and appends, whose append nobody saw, is no circle.
  EXPECT_EQ(names_in("ax0; rx0 ax1"), Set{});
  EXPECT_EQ(names_in("ax0; rx0 ax1; rx0; ?ax2"), Set{});
}

TEST(Isolation, a_circle_with_rw_links_in_a_row_is_legal_under_snapshot_isolation) {
  const auto result = check_isolation(lists_of("rx1 ry; ay1 rz; az1 ax1"));
  EXPECT_EQ(result.at(Isolation::snapshot_isolation).verdict, Verdict::valid);
  EXPECT_EQ(names_at(result, Isolation::serializable), Set{"G2-item"});
}

// x gets 1, then 2; then somebody still sees 1 alone.
ListHistory stale_read(std::uint64_t reader) {
  ListHistory history = lists_of("ax1; ax2; rx1; rx12");
  for (std::size_t i = 0; i < history.transactions.size(); ++i) {
    history.transactions[i].called = static_cast<std::int64_t>(10 * i);
    history.transactions[i].returned = history.transactions[i].called + 5;
  }
  history.transactions[2].process = reader;
  return history;
}

TEST(Isolation, stale_reads_break_the_order_of_real_time_or_of_their_process) {
  const auto by_another = check_isolation(stale_read(2));
  EXPECT_EQ(by_another.at(Isolation::serializable).verdict, Verdict::valid);
  EXPECT_EQ(by_another.at(Isolation::strong_session_serializable).verdict, Verdict::valid);
  EXPECT_EQ(names_at(by_another, Isolation::strict_serializable), Set{"G-single-item-realtime"});
  const auto by_the_writer = check_isolation(stale_read(1));
  EXPECT_EQ(by_the_writer.at(Isolation::serializable).verdict, Verdict::valid);
  EXPECT_EQ(names_at(by_the_writer, Isolation::strong_session_serializable),
            Set{"G-single-item-process"});
}

TEST(Isolation, says_why_each_came_before_itself) {
  const auto result = check_isolation(lists_of("ax1 ay1; ax2 ry; rx12"));
  EXPECT_EQ(result.at(Isolation::serializable).findings.front().words,
            "  T1: append x 2, read y = [], by process 1, event 0 to event 1\n"
            "  T2: append x 1, append y 1, by process 0, event 0 to event 1\n"
            "  T1 precedes T2: T1 read y without 1, which T2 appended (rw)\n"
            "  T2 precedes T1: T1 appended 2 to x after an element of T2 (ww)\n"
            "  These dependencies form a cycle.\n");
}

TEST(Isolation, claims_nothing_where_nothing_can_be_known) {
  const auto alone = check_isolation(lists_of("ax1"));
  EXPECT_EQ(alone.at(Isolation::strict_serializable).verdict, Verdict::unknown);
  const auto twice = check_isolation(lists_of("ax1; ax1; rx1"));
  EXPECT_EQ(twice.at(Isolation::read_uncommitted).verdict, Verdict::unknown);
  EXPECT_EQ(twice.reason,
            "1 is appended to x twice, but the list-append model needs unique elements");
}

std::string print(const ListHistory& history) {
  std::string out;
  for (const Transaction& t : history.transactions) out += describe(t, history) + "\n";
  return out;
}

bool everything_was_seen(const ListHistory& history) {
  const auto versions = Versions::of(history);
  for (const Transaction& t : history.transactions) {
    for (const ListStep& step : t.steps) {
      if (t.outcome == Outcome::fail || !step.appends) continue;
      if (versions->find(step.key, step.element)->place == kNobody) return false;
    }
  }
  return true;
}

TEST(Isolation, agrees_with_the_definitions_on_small_histories) {
  struct Tally {
    int valid = 0, invalid = 0;
  };
  Tally strict, serializable, snapshot;
  constexpr int kCases = 60'000;
  Rng rng(7);
  for (int i = 0; i < kCases; ++i) {
    const ListShape shape{
        .store = static_cast<Store>(rng.below(3)),
        .transactions = static_cast<std::uint32_t>(rng.between(2, 6)),
        .processes = static_cast<std::uint32_t>(rng.between(1, 4)),
        .keys = static_cast<std::uint32_t>(rng.between(1, 3)),
        .info_percent = static_cast<std::uint32_t>(rng.below(3) * 15),
        .fail_percent = static_cast<std::uint32_t>(rng.below(3) * 10),
        .wrong_percent = static_cast<std::uint32_t>(rng.below(3) * 5),
        .ends_with_reads = rng.chance(1, 2),
    };
    const ListHistory history = random_lists(rng, shape);
    const IsolationResult result = check_isolation(history);
    const auto compare = [&](Isolation isolation, bool expected, Tally& tally) {
      const bool found = result.at(isolation).verdict != Verdict::invalid;
      ASSERT_EQ(found, expected) << "case " << i << ", " << isolation_name(isolation) << "\n"
                                 << print(history) << describe(result, isolation);
      ++(expected ? tally.valid : tally.invalid);
    };
    compare(Isolation::strict_serializable, brute_force_serializable(history, true), strict);
    compare(Isolation::serializable, brute_force_serializable(history, false), serializable);
    const bool isolated = brute_force_snapshot_isolation(history);
    // Two appends to one key that nobody saw exclude each other, but nothing tells how.
    if (isolated || everything_was_seen(history)) {
      compare(Isolation::snapshot_isolation, isolated, snapshot);
    }
    if (HasFatalFailure()) return;
  }
  for (const Tally& tally : {strict, serializable, snapshot}) {
    EXPECT_GT(tally.valid, kCases / 10);
    EXPECT_GT(tally.invalid, kCases / 25);
  }
  EXPECT_GT(strict.invalid, serializable.invalid);
  EXPECT_GT(serializable.invalid, snapshot.invalid);
}

}  // namespace THIS_FILE
}  // namespace lockstep::check
