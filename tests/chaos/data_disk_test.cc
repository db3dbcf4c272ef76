#include "chaos/agent/data_disk.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace lockstep::chaos {
namespace THIS_FILE {

namespace fs = std::filesystem;

struct PlainFolder : testing::Test {
  PlainFolder() { fs::create_directories(folder + "/data"); }
  ~PlainFolder() override { fs::remove_all(folder); }
  const std::string folder = testing::TempDir() + "disk-" + std::to_string(::getpid());
  DataDisk disk{folder, std::nullopt};
};

TEST_F(PlainFolder, goes_back_to_its_copy_once) {
  std::ofstream(folder + "/data/vote") << "1";
  ASSERT_TRUE(disk.copy());
  std::ofstream(folder + "/data/vote") << "22";
  std::ofstream(folder + "/data/later") << "x";
  ASSERT_TRUE(disk.roll_back());
  EXPECT_FALSE(disk.roll_back());
  EXPECT_EQ(fs::file_size(folder + "/data/vote"), 1u);
  EXPECT_FALSE(fs::exists(folder + "/data/later"));
}

TEST_F(PlainFolder, leaves_the_disk_alone_that_it_lies_on) {
  EXPECT_EQ(disk.cut_power().error().code, Errc::refused);
  EXPECT_EQ(disk.refuse_writes().error().code, Errc::refused);
  EXPECT_EQ(disk.fill().error().code, Errc::refused);
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
