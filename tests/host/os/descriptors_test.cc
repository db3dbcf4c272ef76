#include "host/os/descriptors.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

#include "host/disk/posix_disk.h"
#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

// Nobody in this process can open anything more, for a while.
class UsedUp {
 public:
  UsedUp() {
    EXPECT_EQ(0, ::getrlimit(RLIMIT_NOFILE, &before_));
    rlimit low = before_;
    low.rlim_cur = 200;
    EXPECT_EQ(0, ::setrlimit(RLIMIT_NOFILE, &low));
    for (int fd = ::dup(0); fd >= 0; fd = ::dup(0)) taken_.push_back(fd);
  }
  ~UsedUp() {
    for (const int fd : taken_) ::close(fd);
    EXPECT_EQ(0, ::setrlimit(RLIMIT_NOFILE, &before_));
  }
  UsedUp(const UsedUp&) = delete;
  UsedUp& operator=(const UsedUp&) = delete;

 private:
  rlimit before_{};
  std::vector<int> taken_;
};

TEST(Descriptors, clients_and_links_leave_some_for_files) {
  for (const std::uint64_t all : {64u, 256u, 1024u, 20'000u, 1'000'000u}) {
    const DescriptorShares shares = share_descriptors(all);
    EXPECT_GE(all - shares.clients - shares.links, std::min<std::uint64_t>(all / 4, 1024)) << all;
    EXPECT_GE(all - shares.clients - shares.links - shares.spools - shares.temp_files,
              std::min<std::uint64_t>(all / 8, 512))
        << all;
    EXPECT_GE(shares.clients, all / 2) << all;
  }
  EXPECT_GT(share_descriptors(20'000).clients, 10'000u);
}

TEST(Descriptors, files_can_be_opened_when_none_are_left) {
  const TemporaryFolder folder;
  auto disk = open_data_folder(folder.path() + "/data");
  ASSERT_TRUE(disk);
  for (int again = 0; again < 2; ++again) {
    // Whoever opens a file while there are some left makes up for those that were spent.
    ASSERT_TRUE((*disk)->open("before", env::OpenMode::create));
    std::vector<std::unique_ptr<env::File>> files;
    const UsedUp used_up;
    ASSERT_LT(::dup(0), 0);
    for (int i = 0; i < 10; ++i) {
      auto file = (*disk)->open("file" + std::to_string(i), env::OpenMode::create);
      ASSERT_TRUE(file) << file.error().text;
      files.push_back(std::move(*file));
    }
    EXPECT_TRUE((*disk)->list());
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
