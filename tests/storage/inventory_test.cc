// Whose a data folder is, by the names in it.
#include "storage/inventory.h"

#include <gtest/gtest.h>

#include "storage/log/segment.h"
#include "storage/meta/manifest.h"
#include "storage/meta/vote_file.h"
#include "tests/storage/support.h"

namespace lockstep::storage {
namespace THIS_FILE {

using Names = std::vector<std::string>;

std::string refusal(const Names& names) {
  const auto checked = check_new_folder(names);
  if (checked) return "new";
  EXPECT_EQ(checked.error().code, Errc::refused);
  EXPECT_EQ(checked.error().text.find('\n'), std::string::npos);
  EXPECT_NE(checked.error().text.find("Nothing was changed"), std::string::npos);
  return checked.error().text;
}

TEST(Inventory, a_folder_without_databases_is_new) {
  EXPECT_EQ(refusal({}), "new");
  EXPECT_EQ(refusal({".", "..", ".snapshot", "LOCK", "lost+found", "raft", "tls.pem"}), "new");
  // A first start that was cut short before anything had its name.
  EXPECT_EQ(refusal({"LOCK", "raft", "tmp.manifest"}), "new");
}

TEST(Inventory, folders_of_rqlite_are_known_by_name) {
  const auto is_of = [](const Names& names, const std::string& who) {
    EXPECT_TRUE(refusal(names).starts_with("belongs to an " + who + " node")) << refusal(names);
  };
  is_of({"raft.db", "snapshots"}, "rqlite 7 or older");
  is_of({"db.sqlite", "raft.db", "rsnapshots"}, "rqlite 8 or 9");
  is_of({"clean_snapshot", "db.sqlite", "db.sqlite-wal", "raft.db", "wsnapshots"}, "rqlite 10");
  is_of({"db.sqlite", "raft.db"}, "rqlite");
}

TEST(Inventory, a_database_of_somebody_else_is_not_touched) {
  for (const char* name : {"db.sqlite", "db.sqlite-wal", "db.sqlite-journal", "db.sqlite-shm"})
    EXPECT_TRUE(refusal({name}).starts_with("contains a file " + std::string(name) +
                                            " that Lockstep did not create"));
}

TEST(Inventory, a_database_that_another_program_wrote_is_no_damage) {
  constexpr std::uint32_t kOurs = 3'046'001;
  std::string ours("SQLite format 3\0\x10\0\2\2", 20);
  ours.resize(96);
  ours.append("\0\x2e\x7a\x71", 4);
  const auto is_damage = [](const std::string& header) {
    sim::SimDisk disk(Rng(1));
    disk.put("db.sqlite", header);
    return check_damaged_database(disk, kOurs).has_value();
  };
  for (std::size_t bit = 0; bit < 8 * ours.size(); ++bit) {
    std::string rotten = ours;
    rotten[bit / 8] = static_cast<char>(rotten[bit / 8] ^ (1 << bit % 8));
    EXPECT_TRUE(is_damage(rotten)) << bit;
  }
  EXPECT_FALSE(is_damage(std::string(ours).replace(18, 2, "\1\1")));
  EXPECT_FALSE(is_damage(std::string(ours).replace(16, 1, "\x20")));
  EXPECT_FALSE(is_damage(std::string(ours).replace(98, 2, "\x63\x01")));  // 3.40.1
}

TEST(Inventory, names_that_are_only_like_those_of_the_log_are_not_of_it) {
  EXPECT_TRUE(is_unfinished_segment("tmp." + segment_name(7)));
  EXPECT_FALSE(is_unfinished_segment("tmp.log-2024"));
  EXPECT_EQ(segment_sequence("log-0000000000000000"), std::nullopt);
}

TEST(Inventory, what_is_left_of_ours_is_no_new_folder) {
  for (const char* name : {"vote", "sums-0", "sums-1", "log-0000000000000001"})
    EXPECT_TRUE(refusal({"db.sqlite", "db.sqlite-wal", name})
                    .starts_with("has no file \"manifest\" but contains " + std::string(name)));
}

// A folder in use, of a node that has voted.
class Folder : public testing::Test {
 protected:
  Folder() {
    const DurableState state{.index = LogIndex{3}, .term = Term{1}, .wal_frames = 2};
    EXPECT_TRUE((*Manifest::open(disk_))->store(state));
    for (const char* name : {"db.sqlite", "db.sqlite-wal", "sums-0", "sums-1"})
      disk_.put(name, "SQLite format 3");
    EXPECT_TRUE((*VoteFile::open(disk_, kSelf))->store({.term = Term{1}, .vote = kSelf}));
    EXPECT_TRUE(RaftLog::open(disk_, {}));
  }
  // The answer, which must not depend on how often it was asked for.
  Errc without(const std::string& name, bool recovers = false) {
    const std::string bytes = *disk_.contents(name);
    EXPECT_TRUE(disk_.remove(name));
    const std::uint64_t operations = disk_.operations();
    const auto checked = check_folder(disk_, recovers);
    EXPECT_EQ(disk_.operations(), operations);
    if (!checked) {
      EXPECT_NE(checked.error().text.find(name.substr(0, 4)), std::string::npos)
          << checked.error().text;
    }
    disk_.put(name, bytes);
    EXPECT_TRUE(check_folder(disk_, recovers));
    return checked ? Errc::unknown : checked.error().code;
  }
  const NodeId kSelf{"n1"};
  sim::SimDisk disk_{Rng(1)};
};

TEST_F(Folder, each_missing_file_is_named) {
  EXPECT_EQ(without("manifest"), Errc::refused);
  EXPECT_EQ(without("vote"), Errc::refused);
  EXPECT_EQ(without("log-0000000000000001"), Errc::refused);
  EXPECT_EQ(without("db.sqlite"), Errc::corrupt);
  EXPECT_EQ(without("db.sqlite-wal"), Errc::corrupt);
  // Who goes on by raft/peers.json needs no vote, but its log.
  EXPECT_EQ(without("vote", true), Errc::unknown);
  EXPECT_EQ(without("log-0000000000000001", true), Errc::refused);
}

TEST_F(Folder, an_empty_manifest_beside_a_log_is_not_its_own) {
  ASSERT_TRUE(disk_.remove("manifest"));
  ASSERT_TRUE(Manifest::open(disk_));
  EXPECT_EQ(check_folder(disk_, false).error().code, Errc::refused);
}

}  // namespace THIS_FILE
}  // namespace lockstep::storage
