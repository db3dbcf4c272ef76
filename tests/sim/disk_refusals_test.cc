// What SimDisk refuses: blocks that cannot be read, full disks that overwrite nothing, folders that
// fail.
#include <gtest/gtest.h>

#include "sim/machine/disk.h"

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
  disk.set_full(true, true);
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

}  // namespace THIS_FILE
}  // namespace lockstep::sim
