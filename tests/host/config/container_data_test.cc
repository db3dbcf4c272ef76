#include "host/config/container_data.h"

#include <gtest/gtest.h>

#include "tests/host/support/fake_root.h"

namespace lockstep::host {
namespace THIS_FILE {

class ContainerData : public testing::Test {
 protected:
  void mount(const std::string& point) {
    root_.put("/proc/self/mountinfo",
              "1 0 0:1 / / rw - overlay overlay rw\n"
              "2 1 8:1 /volumes/a /lockstep/file rw - ext4 /dev/sda1 rw\n"
              "3 1 8:1 /volumes/b " +
                  point + " rw master:1 - ext4 /dev/sda1 rw\n");
  }
  [[nodiscard]] DefaultDataDirectory chosen() const { return default_data_directory(root_.path()); }

  FakeRoot root_;
};

TEST_F(ContainerData, a_new_container_uses_the_lockstep_volume) {
  EXPECT_EQ(chosen().path, "/lockstep/file/data");
  std::filesystem::create_directories(root_.path() + "/rqlite/file/data");
  mount("/rqlite/files");
  EXPECT_EQ(chosen().path, "/lockstep/file/data");
  EXPECT_EQ(chosen().warning, "");
}

TEST_F(ContainerData, an_empty_volume_at_rqlites_path_is_used) {
  std::filesystem::create_directories(root_.path() + "/lockstep/file/data/lost+found");
  for (const char* point : {"/rqlite/file", "/rqlite/file/data"}) {
    mount(point);
    EXPECT_EQ(chosen().path, "/rqlite/file/data") << point;
  }
}

TEST_F(ContainerData, data_at_rqlites_path_is_found_without_a_mount) {
  root_.put("/rqlite/file/data/raft.db", "");
  EXPECT_EQ(chosen().path, "/rqlite/file/data");
}

TEST_F(ContainerData, an_rqlite_directory_mounted_one_level_too_high_is_not_overlooked) {
  mount("/rqlite/file");
  root_.put("/rqlite/file/raft.db", "");
  EXPECT_EQ(chosen().path, "/rqlite/file");
}

TEST_F(ContainerData, existing_lockstep_data_wins_with_a_warning) {
  root_.put("/lockstep/file/data/manifest", "");
  EXPECT_EQ(chosen().warning, "");
  root_.put("/rqlite/file/data/raft.db", "");
  EXPECT_EQ(chosen().path, "/lockstep/file/data");
  EXPECT_TRUE(chosen().warning.contains("/rqlite/file/data is ignored"));
}

TEST_F(ContainerData, a_directory_that_cannot_be_listed_is_not_taken_for_empty) {
  root_.put("/rqlite/file/data", "a file");
  EXPECT_EQ(chosen().path, "/rqlite/file/data");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
