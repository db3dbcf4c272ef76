// What the owner of a stream lends to it, and gets back: snapshots and memory for records.
#include <gtest/gtest.h>

#include "node/stream/owner/snapshot_pool.h"
#include "node/stream/owner/stream_record.h"
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::node {
namespace THIS_FILE {

sql::RecordedStatement read_of(std::size_t bytes) {
  return {.command = Blob(std::string(bytes, ' ')), .is_read = true};
}

TEST(OwnerRecord, a_record_beyond_its_limit_frees_its_memory_and_stays_incomplete) {
  RecordMemory memory;
  StreamRecord record(memory, LogIndex{7});
  record.add_read(read_of(60), 100);
  record.add_read(read_of(40), 100);
  EXPECT_TRUE(record.is_complete());
  EXPECT_EQ(memory.bytes(), 100U);
  for (int i = 0; i < 2; ++i) {
    record.add_read(read_of(1), 100);
    EXPECT_FALSE(record.is_complete());
    EXPECT_TRUE(record.transaction().statements.empty());
    EXPECT_EQ(memory.bytes(), 0U);
  }
}

TEST(OwnerRecord, the_records_of_a_node_share_one_limit) {
  RecordMemory memory;
  std::optional<StreamRecord> large(std::in_place, memory, LogIndex{7});
  large->add_read(read_of(RecordMemory::kBytesMax()), SIZE_MAX);
  EXPECT_FALSE(memory.has_room());
  StreamRecord small(memory, LogIndex{7});
  small.add_read(read_of(1), SIZE_MAX);
  EXPECT_FALSE(small.is_complete());
  EXPECT_TRUE(large->is_complete());
  large.reset();
  EXPECT_EQ(memory.bytes(), 0U);
}

TEST(OwnerSnapshots, waiters_resume_in_order_and_leave_a_quarter_of_the_snapshots) {
  SnapshotPool pool(4);
  const TimePoint start{};
  std::vector<int> resumed;
  std::vector<std::shared_ptr<sql::Demand>> demands;
  pool.set_held(true);
  for (int i = 0; i < 6; ++i)
    pool.wait({start, demands.emplace_back(std::make_shared<sql::Demand>()), [&, i] {
                 if (i == 4 || pool.take()) resumed.push_back(i);
               }});
  demands[4]->end();
  pool.resume_waiters(start);
  EXPECT_EQ(resumed, std::vector({4}));
  pool.set_held(false);
  pool.resume_waiters(start);
  EXPECT_EQ(resumed, std::vector({4, 0, 1, 2}));
  pool.resume_waiters(start + seconds(3));
  EXPECT_EQ(resumed, std::vector({4, 0, 1, 2, 3}));
  EXPECT_EQ(pool.waiting(), 0U);
}

using OwnerScenario = sim::StreamScenario;

// The owner keeps the snapshot during the step, because by its own rules the user may not write.
TEST_F(OwnerScenario, a_stream_that_is_closed_while_its_key_is_found_returns_its_snapshot) {
  begin_streams();
  owner_ = (leader_ + 1) % 3;
  ASSERT_TRUE(converge(*world, seconds(10)));
  ASSERT_EQ(run_all(open(), {"UPDATE t SET v='c'"}, "key"), "ok");
  may_write_ = false;
  const StreamId id = open();
  ASSERT_EQ(run_all(id, {"BEGIN", "SELECT v FROM t"}), "ok | c,c");
  const Pending repeated = start(id, {"UPDATE t SET v='c'"}, "key");
  with_streams([&](Streams& all) { all.close(id, "the test closes it"); });
  EXPECT_EQ(wait(repeated), "stored: ok");
  EXPECT_EQ(status_of(*owner_).read_transactions, 0U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
