// A write-ahead file is put into its database as SQLite would put it there.
#include "sql/checksum/wal_fold.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

struct Files {
  std::string main;
  std::string wal;
};

// As a killed node leaves them.
Files written() {
  Rig rig;
  rig.run({"CREATE TABLE t(v)"});
  EXPECT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  const std::string main = *rig.disk.contents(kMainName);
  for (int i = 0; i < 50; ++i) rig.run({"INSERT INTO t VALUES(zeroblob(3000))"});
  return {main, *rig.disk.contents(kWalName)};
}

std::uint64_t frames_in(sim::SimDisk& disk, const Files& files) {
  disk.put("main", files.main);
  disk.put("wal", files.wal);
  const auto main = disk.open("main", env::OpenMode::existing);
  const auto wal = disk.open("wal", env::OpenMode::existing);
  const auto frames = fold_wal(**main, **wal);
  EXPECT_TRUE(frames) << frames.error().text;
  return frames.value_or(~std::uint64_t{0});
}

TEST(WalFold, every_whole_transaction_is_taken_and_no_part_of_one) {
  const Files files = written();
  constexpr std::size_t kFrame = 24 + 4096;
  const std::size_t all = (files.wal.size() - 32) / kFrame;
  std::size_t before = 0;
  for (const std::size_t cut : {std::size_t{0}, std::size_t{31}, 32 + kFrame, 32 + 7 * kFrame + 5,
                                files.wal.size() - 1, files.wal.size()}) {
    sim::SimDisk disk{Rng(1)};
    const std::uint64_t frames = frames_in(disk, {files.main, files.wal.substr(0, cut)});
    EXPECT_GE(frames, before);
    before = frames;
    const std::string main = *disk.contents("main");
    EXPECT_EQ(main.size() % 4096, 0U);
    if (frames == 0) {
      EXPECT_EQ(main, files.main);
    }
  }
  EXPECT_EQ(before, all);
}

TEST(WalFold, what_does_not_match_its_checksum_ends_it) {
  Files files = written();
  files.wal[32 + 24 + 100] ^= 1;
  sim::SimDisk disk{Rng(1)};
  EXPECT_EQ(frames_in(disk, files), 0U);
  EXPECT_EQ(*disk.contents("main"), files.main);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
