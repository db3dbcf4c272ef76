#include "sql/vfs/read_ahead.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "sim/machine/disk/disk.h"
#include "tests/sql/support/hook_disk.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

RC_GTEST_PROP(ReadAhead, gives_what_the_file_has, ()) {
  sim::SimDisk disk{Rng(1)};
  const auto file = disk.open("file", env::OpenMode::create).value();
  ReadAhead ahead;
  std::uint64_t at = 0;
  bool goes_back = false;
  for (int step = 0; step < 100; ++step) {
    if (step % 20 == 0) {
      ahead.forget();
      RC_ASSERT(file->write(at, *rc::gen::container<std::string>(200, rc::gen::arbitrary<char>()))
                    .has_value());
    }
    if (*rc::gen::inRange(0, 8) == 1) {
      at = *rc::gen::inRange(0u, 400u);
      goes_back = *rc::gen::arbitrary<bool>();
    }
    std::string got(*rc::gen::inRange(1u, 30u), '?');
    if (goes_back) at -= std::min<std::uint64_t>(at, got.size());
    std::string wanted = got;
    RC_ASSERT(ahead.read(*file, at, got).value() == file->read(at, wanted).value());
    RC_ASSERT(got == wanted);
    if (!goes_back) at += got.size();
  }
}

// Each walk repeats a few steps of up to six pages, as a scan of rows of one size does.
RC_GTEST_PROP(ReadAhead, fetches_at_most_twice_what_is_asked_for, ()) {
  constexpr int kPage = 4096;
  constexpr int kReads = 200;
  sim::SimDisk below{Rng(1)};
  HookDisk disk(below);
  const auto file = disk.open("file", env::OpenMode::create).value();
  const auto steps = *rc::gen::container<std::vector<int>>(*rc::gen::inRange<std::size_t>(1, 5),
                                                           rc::gen::inRange(-6, 7));
  ReadAhead ahead;
  std::string page(kPage, '?');
  std::int64_t number = std::int64_t{6} * kReads;
  for (std::size_t i = 0; i < kReads; ++i) {
    number += steps[i % steps.size()];
    RC_ASSERT(ahead.read(*file, static_cast<std::uint64_t>(number * kPage), page).has_value());
    RC_ASSERT(disk.bytes_read <= 2 * (i + 1) * kPage);
  }
}

class ScanCost : public testing::TestWithParam<const char*> {};

// The parameter is the size of row `i`.
TEST_P(ScanCost, a_scan_reads_its_table_about_once_and_in_large_pieces) {
  Rig rig;
  ASSERT_FALSE(rig.run({"CREATE TABLE t(id INTEGER PRIMARY KEY, body)",
                        fmt::format("WITH RECURSIVE n(i, bytes) AS (SELECT 1, 0 UNION ALL SELECT i "
                                    "+ 1, bytes + {0} FROM n WHERE bytes < 4e6) INSERT INTO t "
                                    "SELECT i, zeroblob({0}) FROM n",
                                    GetParam())})
                   .contains('!'));
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  rig.close();
  const std::uint64_t table =
      rig.disk.open("db.sqlite", env::OpenMode::existing).value()->size().value();
  HookDisk disk(rig.disk);
  const auto database = Database::open(disk, rig.options).value();
  const auto scan = [&](const std::string& order) {
    const auto reader = database->new_reader().value();
    disk.reads = disk.bytes_read = 0;
    const std::string sql = "SELECT id FROM t WHERE unicode(body) = 1 ORDER BY id " + order;
    EXPECT_FALSE(show(reader->query(command({sql}, {.kind = wire::CommandKind::query})).value())
                     .contains('!'));
  };
  const auto expect_one_pass = [&](const char* what) {
    EXPECT_GT(disk.bytes_read, table * 9 / 10) << what;
    EXPECT_LT(disk.bytes_read, table * 5 / 4) << what;
    EXPECT_LT(disk.reads, table / 4096 / 5) << what;
  };
  scan("ASC");
  expect_one_pass("a read");
  scan("DESC");
  EXPECT_LE(disk.bytes_read, 2 * table);
  disk.reads = disk.bytes_read = 0;
  EXPECT_FALSE(
      show(LocalWriter(*database).write(command({"DELETE FROM t WHERE unicode(body) = 1"})).value())
          .contains('!'));
  expect_one_pass("a write");
}

INSTANTIATE_TEST_SUITE_P(RowSizes, ScanCost,
                         testing::Values("100", "3000", "4500", "6144", "8000", "11000", "15000",
                                         "20000", "100000", "2000 + i * 7919 % 8000",
                                         "100 + i * 7919 % 100000"));

}  // namespace THIS_FILE
}  // namespace lockstep::sql
