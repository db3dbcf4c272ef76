// Unix sockets that clients come to: what may be in the way, and what is left behind.
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "host/os/address.h"

namespace lockstep::host {
namespace THIS_FILE {

class SocketFileTest : public testing::Test {
 protected:
  SocketFileTest() {
    std::string name = "/tmp/lockstep-socket-XXXXXX";
    folder_ = ::mkdtemp(name.data());
    path_ = folder_ / "http.sock";
  }
  ~SocketFileTest() override { std::filesystem::remove_all(folder_); }
  std::string trouble() const {
    const auto socket = SocketFile::listen_at(path_);
    return socket ? "" : socket.error().text;
  }

  std::filesystem::path folder_;
  std::string path_;
};

TEST_F(SocketFileTest, is_there_as_long_as_somebody_listens) {
  {
    const auto socket = SocketFile::listen_at(path_);
    ASSERT_TRUE(socket) << socket.error().text;
    EXPECT_TRUE(std::filesystem::is_socket(path_));
    EXPECT_EQ(trouble(), "cannot listen on " + path_ +
                             ": the path is in use by another process or another kind of file");
    ::close((*socket)->socket().fd);
    // As after a crash: the file is there, and nobody answers.
    EXPECT_EQ(trouble(), "");
  }
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(SocketFileTest, takes_nobody_elses_place) {
  std::ofstream(path_) << "mine";
  EXPECT_EQ(trouble(), "cannot listen on " + path_ +
                           ": the path is in use by another process or another kind of file");
  EXPECT_EQ(std::filesystem::file_size(path_), 4u);
  EXPECT_EQ(SocketFile::listen_at("http.sock").error().code, Errc::invalid);
  EXPECT_EQ(SocketFile::listen_at("/" + std::string(200, 'a')).error().code, Errc::invalid);
  EXPECT_EQ(SocketFile::listen_at(folder_ / "none" / "a").error().code, Errc::not_found);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
