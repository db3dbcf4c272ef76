// What SimDisk refuses: blocks that cannot be read, full disks that overwrite nothing, folders that
// fail.
#include <gtest/gtest.h>

#include "sim/machine/disk/disk.h"

namespace lockstep::sim {
namespace THIS_FILE {

using env::OpenMode;

// A file with durable contents and a durable name.
std::unique_ptr<env::File> durable(SimDisk& disk, std::string_view name, std::string_view bytes) {
  auto file = disk.open(name, OpenMode::create);
  EXPECT_TRUE((*file)->write(0, bytes));
  EXPECT_TRUE((*file)->sync());
  EXPECT_TRUE(disk.sync_dir());
  return std::move(*file);
}

TEST(SimDisk, full_disk_that_overwrites_nothing_refuses_all_but_removal) {
  SimDisk disk(Rng(1));
  auto file = durable(disk, "a", "abc");
  disk.set_full(true, sim::kCopyOnWrite);
  EXPECT_EQ(file->write(0, "x").error().code, Errc::no_space);
  EXPECT_EQ(disk.open("b", OpenMode::create).error().code, Errc::no_space);
  EXPECT_EQ(disk.rename("a", "b").error().code, Errc::no_space);
  EXPECT_TRUE(disk.remove("a"));
  EXPECT_EQ(disk.refusals(), (Refusals{0, 1, 1, 1, 0, 0, 0}));
}

TEST(SimDisk, unreadable_block_is_readable_once_it_is_written) {
  SimDisk disk(Rng(1));
  auto file = durable(disk, "a", std::string(10'000, 'a'));
  disk.spoil("a", 5000);
  std::string block(4096, '\0');
  EXPECT_EQ(*file->read(0, block), 4096u);
  EXPECT_EQ(file->read(1, block).error().code, Errc::corrupt);
  disk.lose_power(Loss::all);
  file = *disk.open("a", OpenMode::existing);
  EXPECT_EQ(file->read(8191, block).error().code, Errc::corrupt);
  EXPECT_EQ(*file->read(8192, block), 1808u);
  ASSERT_TRUE(file->write(4096, std::string(4096, 'b')));
  EXPECT_EQ(*file->read(4096, block), 4096u);
}

TEST(SimDisk, failing_folder_fails_once_and_changes_nothing) {
  SimDisk disk(Rng(1));
  durable(disk, "a", "abc");
  disk.fail_folder(Refusal::list);
  EXPECT_EQ(disk.list().error().code, Errc::io);
  disk.fail_folder(Refusal::rename);
  EXPECT_EQ(disk.rename("a", "b").error().code, Errc::io);
  EXPECT_EQ(*disk.list(), std::vector<std::string>{"a"});
  ASSERT_TRUE(disk.rename("a", "b"));
  disk.fail_folder(Refusal::sync_dir);
  EXPECT_EQ(disk.sync_dir().error().code, Errc::io);
  disk.lose_power(Loss::all);
  EXPECT_EQ(*disk.list(), std::vector<std::string>{"a"});
}

TEST(SimDisk, torn_overwrite_may_leave_garbage_in_its_own_bytes) {
  std::uint64_t garbled = 0;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    SimDisk disk{Rng(seed)};
    disk.put("a", std::string(1024, 'o'));
    ASSERT_TRUE(disk.open("a", env::OpenMode::existing).value()->write(512, std::string(512, 'n')));
    disk.lose_power(Loss::torn_512);
    const std::string bytes = *disk.contents("a");
    EXPECT_TRUE(bytes.starts_with(std::string(512, 'o')));
    EXPECT_EQ(bytes.find_first_not_of("on") != bytes.npos, disk.garbled() == 1);
    garbled += disk.garbled();
  }
  EXPECT_GT(garbled, 0u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
