#include "sim/features/storage/stored_database.h"

#include <cstddef>
#include <string>

#include "storage/meta/at_rest.h"
#include "tests/sim/support/storage_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

// A node that is off, and whose manifest refers to frames of the WAL.
class StoredDatabase : public StorageDrama {
 protected:
  void SetUp() override {
    Swarm swarm = calm_swarm();
    swarm.nodes = 1;
    swarm.node.durable_point_entries = 3;
    begin(swarm, 1);
    write_many(0, 10);
    world->crash(0, {}, std::nullopt);
    state_ = *storage::look_at_manifest(disk()).value();
    ASSERT_GT(state_.wal_frames, 1U);
  }
  SimDisk& disk() { return world->machine(0).disk(); }
  std::string error() { return stored_database_error(disk(), state_); }
  [[nodiscard]] std::size_t last_frame_at() const { return 32 + ((state_.wal_frames - 1) * 4120); }

  storage::DurableState state_;
};

TEST_F(StoredDatabase, accepts_the_files_of_a_node) {
  EXPECT_EQ(error(), "");
}

TEST_F(StoredDatabase, finds_a_changed_page) {
  disk().flip_bit("db.sqlite-wal", last_frame_at() + 1000, 0);
  EXPECT_TRUE(error().contains("pages hash to")) << error();
}

TEST_F(StoredDatabase, finds_a_frame_with_other_salts) {
  disk().flip_bit("db.sqlite-wal", 32 + 8, 0);
  EXPECT_TRUE(error().starts_with("frame 1 of")) << error();
}

TEST_F(StoredDatabase, finds_a_missing_frame) {
  disk().put("db.sqlite-wal", disk().contents("db.sqlite-wal")->substr(0, last_frame_at()));
  EXPECT_TRUE(error().starts_with("the WAL has")) << error();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
