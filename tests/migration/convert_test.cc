// Folders that rqlite 7 to 10 wrote become data folders with the same rows.
#include "migration/convert.h"

#include <gtest/gtest.h>

#include "base/codec.h"
#include "tests/migration/support.h"

namespace lockstep::migration::test {
namespace THIS_FILE {

constexpr char kNewest[] = "wsnapshots/2-83-1795798634684/";

constexpr char kNoExternalData[] = "$LOCKSTEP_EXTERNAL_DATA/rqlite-folders is not available";

// The sample of version 10, with its snapshot in the layout of version 7.
MemorySource as_rqlite_7() {
  MemorySource ten = sample("v10");
  const std::string packed = gzipped(ten.files[std::string(kNewest) + "data.db"]);
  Encoder header;
  header.u64(~std::uint64_t{0});
  header.u64(packed.size());
  MemorySource seven;
  seven.files["raft.db"] = ten.files["raft.db"];
  seven.files["snapshots/2-83-1/meta.json"] = "{}";
  seven.files["snapshots/2-83-1/state.bin"] = std::string(header.view()) + packed;
  return seven;
}

std::string problem(MemorySource& source) {
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  return report ? "none" : report.error().text;
}

TEST(Convert, rqlite_7_by_its_compressed_snapshot_and_the_log) {
  MemorySource source = external_sample("v7/data.1");
  if (source.files.empty()) GTEST_SKIP() << kNoExternalData;
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(report->version, "7");
  EXPECT_EQ(report->members, (std::vector<std::string>{"1", "2", "3"}));
  EXPECT_EQ(report->snapshot, "2-22-1701735629016");
  EXPECT_EQ(report->last, (raft::Position{LogIndex{34}, Term{3}}));
  EXPECT_EQ(report->carried_out, 11U);
  EXPECT_EQ(report->doubts.count, 0U) << report->doubts.told.front();
  EXPECT_EQ(rows(disk, "SELECT count(*), min(id), max(id), min(name), max(age) FROM foo"),
            "28|1|28|fiona|20");
}

TEST(Convert, rqlite_8_by_a_file_that_was_loaded_in_pieces) {
  MemorySource source = external_sample("v8/chunked");
  if (source.files.empty()) GTEST_SKIP() << kNoExternalData;
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(report->snapshot, "");
  EXPECT_EQ(report->carried_out, 0U);
  EXPECT_EQ(rows(disk, "SELECT count(*) FROM foo"), "1");
}

TEST(Convert, rqlite_9_by_its_snapshot_or_by_the_log_alone) {
  MemorySource source = external_sample("v9/data.1");
  if (source.files.empty()) GTEST_SKIP() << kNoExternalData;
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(report->version, "8 or 9");
  EXPECT_EQ(report->carried_out, 0U);
  const std::string by_snapshot = rows(disk, "SELECT * FROM foo");
  EXPECT_EQ(by_snapshot.substr(0, 16), "1|fiona 2|fiona ");
  std::erase_if(source.files, [](const auto& file) { return file.first != "raft.db"; });
  sim::SimDisk other{Rng(1)};
  const auto again = converted(source, other);
  ASSERT_TRUE(again) << again.error().text;
  EXPECT_EQ(again->carried_out, 11U);
  EXPECT_EQ(rows(other, "SELECT * FROM foo"), by_snapshot);
}

TEST(Convert, a_file_loaded_in_chunks_replaces_the_earlier_log) {
  const std::string file = sample("v10").files[std::string(kNewest) + "data.db"];
  MemorySource source;
  source.files["raft.db"] =
      bolt_file({{.index = 1, .data = execute({"CREATE TABLE gone(v)"})},
                 {.index = 2, .data = load_chunk(1, file.substr(0, 5'000), false)},
                 {.index = 3, .data = load_chunk(2, file.substr(5'000), true)}});
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(rows(disk, "SELECT name FROM sqlite_schema"), "foo");
  EXPECT_EQ(rows(disk, "SELECT count(*) FROM foo"), "80");
}

TEST(Convert, a_gzip_backup_is_imported_and_an_empty_file_is_not) {
  MemorySource source;
  source.files["my.gz"] = gzipped(sample("v10").files[std::string(kNewest) + "data.db"]);
  source.files["cut.gz"] = source.files["my.gz"].substr(0, source.files["my.gz"].size() - 4);
  source.files["empty"] = "";
  sim::SimDisk disk{Rng(1)};
  ASSERT_TRUE(convert_file(source, "my.gz", disk, {}));
  EXPECT_EQ(rows(disk, "SELECT count(*) FROM foo"), "80");
  for (const auto& [name, why] : {std::pair{"cut.gz", "truncated"}, {"empty", "is empty"}}) {
    sim::SimDisk other{Rng(1)};
    EXPECT_TRUE(convert_file(source, name, other, {}).error().text.contains(why)) << name;
  }
}

TEST(Convert, rqlite_10_that_was_killed) {
  MemorySource source = sample("v10");
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(report->version, "10");
  EXPECT_EQ(report->members, std::vector<std::string>{"n1"});
  EXPECT_EQ(report->carried_out, 10U);
  EXPECT_EQ(rows(disk, "SELECT count(*), count(DISTINCT name), max(id) FROM foo"), "90|90|90");
}

// A snapshot that goes on from another one has write-ahead files alone.
TEST(Convert, rqlite_10_with_a_snapshot_of_changes) {
  MemorySource source = sample("v10");
  source.files["wsnapshots/2-90-1795798639999/meta.json"] = "{}";
  source.move("more.wal", "wsnapshots/2-90-1795798639999/000000001795798639000000.wal");
  source.files["wsnapshots/2-99-1795798639999.tmp/meta.json"] = "{}";  // one that was cut short
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(report->snapshot, "2-90-1795798639999");
  EXPECT_EQ(report->carried_out, 3U);
  EXPECT_EQ(rows(disk, "SELECT count(*), count(DISTINCT name), max(id) FROM foo"), "90|90|90");
}

// rqlite 8 and 9 were cut short where the database had not got its new name yet.
TEST(Convert, rqlite_9_that_ended_in_the_middle_of_a_snapshot) {
  MemorySource source = sample("v10");
  source.move(std::string(kNewest) + "data.db", "rsnapshots/2-83-1.db");
  source.move(kNewest, "rsnapshots/2-83-1/");
  source.move("more.wal", "rsnapshots/2-90-2.db-wal");
  source.files["rsnapshots/2-90-2/meta.json"] = "{}";
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(report->carried_out, 3U);
  EXPECT_EQ(rows(disk, "SELECT count(*), count(DISTINCT name), max(id) FROM foo"), "90|90|90");
}

// Nothing else says that it is damaged: versions 8 and 9 keep no checksums of it.
TEST(Convert, rqlite_9_with_a_write_ahead_file_that_breaks_off) {
  const std::string whole = sample("v10").files["more.wal"];
  std::string flipped = whole;
  flipped[whole.size() / 2] ^= 1;
  for (const std::string& wal : {whole.substr(0, whole.size() * 6 / 10), flipped}) {
    MemorySource source = sample("v10");
    source.move(std::string(kNewest) + "data.db", "rsnapshots/2-83-1.db");
    source.move(kNewest, "rsnapshots/2-83-1/");
    source.files["rsnapshots/2-90-2.db-wal"] = wal;
    source.files["rsnapshots/2-90-2/meta.json"] = "{}";
    sim::SimDisk disk{Rng(1)};
    const auto report = converted(source, disk);
    ASSERT_TRUE(report) << report.error().text;
    EXPECT_NE(report->passed_over.find("2-90-2.db-wal is damaged"), std::string::npos);
    EXPECT_EQ(rows(disk, "SELECT count(*), count(DISTINCT name), max(id) FROM foo"), "90|90|90");
  }
}

TEST(Convert, a_damaged_snapshot_is_passed_over_if_the_log_reaches_back) {
  MemorySource source = as_rqlite_7();
  source.files["snapshots/2-90-1701735629999/meta.json"] = R"({"CRC":"AAAAAAAAAAA="})";
  source.files["snapshots/2-90-1701735629999/state.bin"] = std::string(100, 'x');
  sim::SimDisk disk{Rng(1)};
  const auto report = converted(source, disk);
  ASSERT_TRUE(report) << report.error().text;
  EXPECT_EQ(report->version, "7");
  EXPECT_EQ(report->snapshot, "2-83-1");
  EXPECT_NE(report->passed_over.find("2-90-1701735629999"), std::string::npos);
  EXPECT_EQ(rows(disk, "SELECT count(*) FROM foo"), "90");
}

TEST(Convert, what_is_missing_is_never_passed_over) {
  MemorySource flipped = sample("v10");
  flipped.files[std::string(kNewest) + "data.db"][5000] ^= 1;
  EXPECT_NE(problem(flipped).find("checksum mismatch"), std::string::npos);
  flipped.files["raft.db"] = bolt_file({});
  EXPECT_NE(problem(flipped).find("checksum mismatch"), std::string::npos);
  MemorySource without = sample("v10");
  std::erase_if(without.files, [](const auto& file) { return file.first.starts_with("wsnap"); });
  EXPECT_EQ(problem(without), "raft.db is damaged: entry 1 is missing, though 22 is there");
  MemorySource reaped = sample("v10");
  reaped.files["wsnapshots/REAP_PLAN"] = "{}";
  EXPECT_NE(problem(reaped).find("Start rqlite 10 on it once more"), std::string::npos);
  MemorySource gap;
  gap.files["raft.db"] = bolt_file({{.index = 1, .data = execute({"CREATE TABLE t(v)"})},
                                    {.index = 3, .data = execute({"INSERT INTO t VALUES(1)"})}});
  EXPECT_EQ(problem(gap), "raft.db is damaged: entry 2 is missing, though 3 is there");
  MemorySource empty;
  EXPECT_EQ(problem(empty), "it is not an rqlite data directory: it has no raft.db");
}

TEST(Convert, a_node_that_holds_nothing_gives_an_empty_database) {
  MemorySource source;
  source.files["raft.db"] = bolt_file({});
  sim::SimDisk disk{Rng(1)};
  ASSERT_TRUE(converted(source, disk));
  EXPECT_EQ(rows(disk, "SELECT count(*) FROM sqlite_schema"), "0");
}

TEST(Convert, a_plain_file_comes_with_its_write_ahead_file) {
  MemorySource source = sample("v10");
  source.move(std::string(kNewest) + "data.db", "my.db");
  source.move("more.wal", "my.db-wal");
  sim::SimDisk disk{Rng(1)};
  const Status done = convert_file(source, "my.db", disk, {});
  ASSERT_TRUE(done) << done.error().text;
  EXPECT_EQ(rows(disk, "SELECT count(*) FROM foo"), "87");
  source.files["my.db-journal"] = "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7 and more";
  sim::SimDisk other{Rng(1)};
  EXPECT_EQ(convert_file(source, "my.db", other, {}).error().code, Errc::refused);
}

}  // namespace THIS_FILE
}  // namespace lockstep::migration::test
