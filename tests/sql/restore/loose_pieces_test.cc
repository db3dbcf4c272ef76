// Pieces of a file that follow each other in the log are put aside, and not in the database: nobody
// can tell, whatever restarts, and whatever finds the disk full.
#include "sql/restore/loose_pieces.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <span>
#include <string>
#include <vector>

#include "sql/restore/staged_pieces.h"
#include "sql/vfs/overlay_file.h"
#include "tests/sql/support/staged_entries.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

using namespace staged;

// Some of its pieces are worth compressing, and some are not.
std::string mixed_file(const std::string& first = "") {
  Rng rng(1);
  std::string sql = first + kRows + "CREATE TABLE noise(v); INSERT INTO noise VALUES(x'";
  for (int i = 0; i < 20'000; ++i) sql += hex_of(rng.next());
  return made_by_sqlite(sql + "')");
}

class LoosePiecesTest : public testing::Test {
 protected:
  void SetUp() override {
    rig.run({"CREATE TABLE old(v)"}, {.key = "an answer to carry over"});
    for (const std::string& each : entries_of(file, "a", 30'000)) add(each);
  }
  void add(std::string command) { log.push_back(entry(log.size() + 2, std::move(command))); }
  // The log's entries from where the database stands, but for the last `left` ones.
  Status apply(std::size_t left = 0) {
    while (status().applied + left < log.back().index) {
      const std::size_t done = status().applied.value - 1;
      TRY(rig.database->apply(std::span(log).subspan(done, log.size() - left - done)));
    }
    return {};
  }
  // Another entry comes before the last `left` ones.
  void put_between(std::size_t left, raft::Entry other) {
    other.term = log.front().term;
    log.insert(log.end() - static_cast<std::ptrdiff_t>(left), std::move(other));
    for (std::size_t i = 0; i < log.size(); ++i) log[i].index = LogIndex{i + 2};
  }
  DatabaseStatus status() { return rig.database->status(); }
  std::string rows() { return rig.query({"SELECT count(*) AS c FROM sqlite_lockstep_load"}); }
  void expect_loaded() {
    ASSERT_TRUE(apply());
    EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
    EXPECT_EQ(rig.query({"SELECT length(v) AS c FROM noise"}), "c [] 160000");
    EXPECT_EQ(rig.database->counted_hash().value(), status().hash);
    EXPECT_EQ(status().settled, status().applied);
    EXPECT_EQ(status().temp_bytes, 0u);
  }

  const std::string file = mixed_file();
  Rig rig;
  std::vector<raft::Entry> log;  // from index 2 on
};

TEST_F(LoosePiecesTest, change_nothing_of_the_database) {
  ASSERT_TRUE(apply(log.size() - 1));
  const DatabaseStatus first = status();
  ASSERT_TRUE(apply(1));
  EXPECT_EQ(status().hash, first.hash);
  EXPECT_EQ(status().wal_bytes, first.wal_bytes);
  EXPECT_GT(status().temp_bytes, file.size() - 30'000);
  expect_loaded();
}

TEST_F(LoosePiecesTest, are_behind_every_durable_point_and_image) {
  ASSERT_TRUE(apply(1));
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  EXPECT_EQ(rig.database->pin_image().value().state.index, log.front().index);
  rig.reopen();
  EXPECT_EQ(status().applied, log.front().index);
  expect_loaded();
}

TEST_F(LoosePiecesTest, become_rows_by_an_entry_of_any_other_kind) {
  put_between(12, entry(0, command({"INSERT INTO old VALUES(1)"})));
  put_between(8, entry(0, command({"SELECT 1"}, {.kind = wire::CommandKind::strong_read})));
  put_between(4, {.term = {}, .index = {}, .kind = raft::EntryKind::noop, .payload = {}});
  for (const std::size_t left : {14u, 9u, 4u}) {
    ASSERT_TRUE(apply(left + 1));
    ASSERT_LT(status().settled, status().applied);
    ASSERT_TRUE(apply(left));
    ASSERT_TRUE(rig.database->durable_point());
    rig.reopen();
    EXPECT_EQ(status().applied + left, log.back().index);
  }
  EXPECT_EQ(rows(), "c [] " + std::to_string(log.size() - 7));
  expect_loaded();
}

TEST_F(LoosePiecesTest, of_a_file_that_is_given_up_never_become_rows) {
  ASSERT_TRUE(apply(1));
  const std::uint32_t pages = status().pages;
  EXPECT_EQ(rig.batch({stamped(wire::StagedDrop{"a"})}).front(), "");
  EXPECT_EQ(rows(), "c [] 0");
  EXPECT_EQ(status().pages, pages);
  EXPECT_EQ(status().temp_bytes, 0u);
}

TEST_F(LoosePiecesTest, keep_their_file_alive) {
  std::int64_t now = kNow;
  for (raft::Entry& each : log) {
    std::string bytes(each.payload.view());
    wire::stamp_command(bytes, {WallTime{now += StagedPieces::kPatienceMs / 2}, 7, {}, {}});
    each.payload = Blob(std::move(bytes));
  }
  expect_loaded();
}

TEST_F(LoosePiecesTest, are_rows_from_the_start_where_room_is_short) {
  const auto pages = static_cast<std::uint32_t>(file.size() / 4096);
  const auto entries = entries_of(file, "a", 30'000, {.pages_max = 2 * pages + 50});
  rig.batch({entries.begin(), entries.end() - 1});
  EXPECT_EQ(status().settled, status().applied);
  EXPECT_EQ(rig.batch({entries.back()}).front(), "");
}

TEST_F(LoosePiecesTest, are_rows_where_one_member_is_short_of_room) {
  const auto pages = static_cast<std::uint32_t>(file.size() / 4096);
  const auto entries = entries_of(file, "a", 30'000, {.writes_max = 2 * pages});
  rig.batch({entries.begin(), entries.begin() + 2});
  EXPECT_LT(status().settled, status().applied);
  rig.batch({entries.begin() + 2, entries.end() - 1});
  EXPECT_EQ(status().settled, status().applied);
}

// At each write of the disk in turn, of pieces that are put aside, that become rows, and of the
// file that is adapted and loaded.
TEST_F(LoosePiecesTest, are_as_they_were_when_the_disk_has_room_again) {
  put_between(12, entry(0, command({"SELECT 1"}, {.kind = wire::CommandKind::strong_read})));
  int waits = 0;
  for (int writes = 0, seen = 1; seen > writes; ++writes) {
    Rig replica;
    replica.run({"CREATE TABLE old(v)"}, {.key = "an answer to carry over"});
    seen = 0;
    replica.disk.observe([&](std::string_view op, auto&&...) {
      if (op == "write" && seen++ == writes) replica.disk.set_full(true);
    });
    for (std::span<const raft::Entry> left = log; !left.empty();) {
      const auto applied = replica.database->apply(left);
      if (applied) left = left.subspan(applied->size());
      if (applied) continue;
      ASSERT_EQ(applied.error().code, Errc::no_space) << applied.error().text;
      replica.disk.set_full(false);
      ++waits;
    }
    replica.disk.observe(nullptr);
    ASSERT_TRUE(apply());
    ASSERT_EQ(replica.database->status().hash, status().hash) << writes;
  }
  EXPECT_GT(waits, 20);
  expect_loaded();
}

TEST_F(LoosePiecesTest, may_be_of_a_file_with_other_pages) {
  log.clear();
  for (const std::string& each : entries_of(mixed_file("PRAGMA page_size=1024;"), "a", 30'000))
    add(each);
  expect_loaded();
}

TEST(LoosePieces, that_have_rotted_are_not_believed) {
  sim::SimDisk disk{Rng(1)};
  DatabaseFiles files(disk);
  LoosePieces loose(files);
  ASSERT_TRUE(loose.add({.load = "a", .offset = 7, .bytes = 5, .packed = "hello"}, "hello", 0));
  std::string bytes;
  ASSERT_TRUE(loose.read_as_sent(loose.all().front(), bytes));
  EXPECT_EQ(bytes, "hello");
  ASSERT_TRUE(loose.file()->write(8, "a"));
  EXPECT_EQ(loose.read_plain(loose.all().front(), bytes).error().code, Errc::corrupt);
}

RC_GTEST_PROP(OverlayFile, is_as_a_copy_would_be_and_leaves_the_other_file_alone, ()) {
  sim::SimDisk disk{Rng(1)};
  const auto under = disk.open("under", env::OpenMode::create).value();
  const std::string before(*rc::gen::inRange(0u, 20'000u), 'u');
  RC_ASSERT(under->write(0, before).has_value());
  const auto file = overlay(*under, disk.open("own", env::OpenMode::create).value());
  std::string copy = before;
  copy.resize(40'000);
  const auto place =
      rc::gen::oneOf(rc::gen::inRange(0u, 20'000u), rc::gen::element(0u, 4096u, 8192u));
  for (char step = 'a'; step < 'm'; ++step) {
    const std::size_t at = *place;
    const std::string bytes(*place, step);
    if (*rc::gen::inRange(0, 4) == 1) {
      RC_ASSERT(file->truncate(at).has_value());
      copy.replace(at, copy.size(), copy.size() - at, '\0');
    } else {
      RC_ASSERT(file->write(at, bytes).has_value());
      copy.replace(at, bytes.size(), bytes);
    }
    const std::size_t from = *place;
    std::string got(*place, '?');
    RC_ASSERT(file->read(from, got).value() == got.size());
    RC_ASSERT(got == copy.substr(from, got.size()));
  }
  RC_ASSERT(disk.contents("under").value() == before);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
