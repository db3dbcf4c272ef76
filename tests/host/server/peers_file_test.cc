#include "host/server/peers_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

class PeersFileTest : public testing::Test {
 protected:
  PeersFileTest() { std::filesystem::create_directories(folder_.path() + "/raft"); }

  TemporaryFolder folder_;
  const std::string file_ = folder_.path() + "/raft/peers.json";
};

TEST_F(PeersFileTest, a_missing_file_or_directory_is_no_error) {
  EXPECT_FALSE(read_peers_file(folder_.path()).value());
  EXPECT_FALSE(read_peers_file(folder_.path() + "/raft").value());
}

TEST_F(PeersFileTest, an_unreadable_file_is_an_error) {
  std::filesystem::create_directories(file_);
  EXPECT_EQ(read_peers_file(folder_.path()).error().code, Errc::io);
}

TEST_F(PeersFileTest, a_retired_file_is_kept_as_peers_info_and_not_read_again) {
  std::ofstream(file_) << "[]";
  EXPECT_EQ(read_peers_file(folder_.path()).value(), "[]");
  ASSERT_TRUE(retire_peers_file(folder_.path()));
  EXPECT_FALSE(read_peers_file(folder_.path()).value());
  std::string text;
  std::ifstream(folder_.path() + "/raft/peers.info") >> text;
  EXPECT_EQ(text, "[]");
  EXPECT_FALSE(retire_peers_file(folder_.path())) << "there is nothing to rename";
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
