// The exported history of a run that stopped early must not blame a correct cluster.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>

#include "sim/check/levels/levels.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/isolation.h"
#include "sim/run/run.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace THIS_FILE {

// Runs a seed without an injected bug and stops it as soon as `entries` entries are committed. The
// client that sent the last entry is then still waiting for its response.
Record record_of_stopped_run(std::uint64_t seed, std::size_t entries) {
  Record out;
  std::function<void()> poll;
  RunOptions options;
  options.record = [&out](const Record& record) { out = record; };
  options.watch = [&](World& world) {
    poll = [&poll, &world, entries] {
      if (world.raft_oracle().committed().size() >= entries) {
        world.violations().report(world.now(), "no progress", "stopped by the test");
        return;
      }
      world.queue().after(microseconds(500), poll);
    };
    world.queue().after(microseconds(500), poll);
  };
  run_seed(seed, options);
  return out;
}

TEST(StoppedHistory, is_valid_and_has_a_writer_for_each_committed_write) {
  std::size_t committed = 0;
  std::size_t in_flight = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    const Record record = record_of_stopped_run(seed, 40);
    const check::History& history = record.history;
    for (const check::LoggedWrite& write : history.log) {
      const auto writer = std::ranges::find_if(history.operations, [&](const auto& operation) {
        return !check::is_pure_read(operation) && operation.value == write.value;
      });
      ASSERT_NE(writer, history.operations.end()) << "index " << write.index;
      ++committed;
      if (writer->outcome == check::Outcome::info) ++in_flight;
    }
    const auto levels = check::check_levels(history, std::nullopt);
    ASSERT_TRUE(levels);
    EXPECT_EQ(levels->violation_count, 0U) << check::describe(*levels);
    const auto linear = check::check_linear(check::exact_part(history, true),
                                            check::Model::cas_register, std::nullopt);
    ASSERT_TRUE(linear);
    EXPECT_EQ(linear->verdict, check::Verdict::valid);
    EXPECT_NE(
        check::check_isolation(record.lists).at(check::Isolation::strict_serializable).verdict,
        check::Verdict::invalid);
  }
  EXPECT_GT(committed, 20U);
  EXPECT_GT(in_flight, 0U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
