// The backlog of deferred writes is bounded, and covers all of them.
#include "host/disk/deferred_writes.h"

#include <gtest/gtest.h>

namespace lockstep::host {
namespace THIS_FILE {

TEST(DeferredWriteBacklog, ends_at_its_limit_and_begins_again_after_a_sync) {
  DeferredWrites writes(100);
  EXPECT_TRUE(writes.defer({.offset = 500, .bytes = 40}, 40));
  EXPECT_TRUE(writes.defer({.offset = 200, .bytes = 10}, 60));
  EXPECT_FALSE(writes.defer({.offset = 0, .bytes = 1}, 1));
  const env::ByteRange backlog = writes.take();
  EXPECT_EQ(backlog.offset, 200U);
  EXPECT_EQ(backlog.bytes, 340U);
  EXPECT_FALSE(writes.defer({.offset = 0, .bytes = 1}, 1));
  EXPECT_EQ(writes.take_for_sync().bytes, 0U);
  EXPECT_TRUE(writes.defer({.offset = 900, .bytes = 100}, 100));
  EXPECT_EQ(writes.take_for_sync().offset, 900U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
