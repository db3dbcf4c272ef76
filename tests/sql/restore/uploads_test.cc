// A file that is uploaded in pieces replaces the database whole, or not at all.
#include "sql/restore/uploads.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "sql/load_errors.h"
#include "tests/sql/support/staged_entries.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

using namespace staged;

class UploadsTest : public testing::Test {
 protected:
  void SetUp() override {
    rig.run({"CREATE TABLE old(v)"});
    rig.run({"INSERT INTO old VALUES(1)"});
  }
  std::string apply(const std::string& command) { return rig.batch({command}).front(); }
  static std::string error(std::string_view text) { return "error: " + std::string(text); }

  const std::string file = made_by_sqlite(kRows);
  Rig rig;
};

TEST_F(UploadsTest, take_the_place_of_the_database_with_the_last_entry) {
  const auto entries = entries_of(file, "a");
  ASSERT_GT(entries.size(), 5u);
  for (std::size_t i = 0; i + 1 < entries.size(); ++i) {
    EXPECT_EQ(apply(entries[i]), "");
    EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
    EXPECT_EQ(rig.run({"INSERT INTO old VALUES(2)", "DELETE FROM old WHERE v=2"}), "(2,1); (2,1)");
  }
  EXPECT_EQ(apply(entries.back()), "");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "?!no such table: old");
  EXPECT_EQ(rig.query({"SELECT * FROM sqlite_lockstep_load"}),
            "?!no such table: sqlite_lockstep_load");
  EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash);
  // Whoever did not hear the answer asks again.
  EXPECT_EQ(apply(entries.back()), "");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  rig.reopen();
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
}

TEST_F(UploadsTest, may_come_twice_but_not_too_early) {
  const auto entries = entries_of(file, "a");
  EXPECT_EQ(apply(entries[1]), error(kPieceMissing));
  EXPECT_EQ(apply(entries[0]), "");
  EXPECT_EQ(apply(entries[2]), error(kPieceMissing));
  for (std::size_t i = 0; i + 1 < entries.size(); ++i)
    for (int times = 0; times < 2; ++times) EXPECT_EQ(apply(entries[i]), "");
  EXPECT_EQ(apply(entries[0]), "");
  EXPECT_EQ(apply(entries.back()), "");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
}

TEST_F(UploadsTest, are_loaded_complete_or_not_at_all) {
  const auto entries = entries_of(file, "a");
  EXPECT_EQ(apply(entries_of(file, "z").back()), error(kUploadLost));
  apply(entries[0]);
  EXPECT_EQ(apply(entries.back()), error(kUploadLost));
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
  apply(stamped(wire::StagedDrop{"a"}));
  std::string damaged = file;
  for (std::size_t page = 4096 * 3; page + 4096 < file.size(); page += 8192)
    damaged[page + 5] ^= 31;
  std::string last;
  for (const std::string& each : entries_of(damaged, "b")) last = apply(each);
  EXPECT_TRUE(last.starts_with("error: cannot load the file: ")) << last;
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
}

TEST_F(UploadsTest, are_limited_in_number) {
  for (std::size_t i = 0; i < Uploads::kUploadsMax; ++i)
    EXPECT_EQ(apply(entries_of(file, std::to_string(i))[0]), "");
  EXPECT_EQ(apply(entries_of(file, "more")[0]), error(kTooManyUploads));
  apply(stamped(wire::StagedDrop{"3"}));
  EXPECT_EQ(apply(entries_of(file, "more")[0]), "");
}

TEST_F(UploadsTest, are_dropped_when_no_piece_comes) {
  const auto entries = entries_of(file, "a");
  const auto executor = rig.database->new_executor(Term{1});
  const auto send = [&executor](const std::string& bytes) {
    const WriteRequest request{.command = bytes};
    const auto executed = executor->execute({&request, 1}, LogIndex{9}, {}).value();
    EXPECT_TRUE(executor->seal(LogIndex{9}).value().commits);
    return show(executed.results.at(0));
  };
  for (std::size_t piece = 0; piece < 2; ++piece) {
    EXPECT_EQ(send(entries[piece]), "");
    for (unsigned age = 1; age < Uploads::kAgeMax; ++age) EXPECT_TRUE(executor->age_uploads());
  }
  EXPECT_FALSE(executor->age_uploads());
  EXPECT_EQ(send(entries[2]), error(kPieceMissing));
}

TEST_F(UploadsTest, that_were_lost_can_be_sent_again_with_the_same_key) {
  const std::string script = "INSERT INTO old VALUES(2)";
  const auto last_step = [&script](std::string_view load) {
    return stamped(wire::StagedFile{.load = load,
                                    .bytes = script.size(),
                                    .hash = hash64(script, 0),
                                    .digest = 5,
                                    .options = {.form = wire::LoadForm::script, .key = "k"}});
  };
  EXPECT_EQ(apply(last_step("a")), error(kUploadLost));
  for (const char* load : {"b", "c"}) {
    EXPECT_EQ(apply(entries_of(script, load)[0]), "");
    EXPECT_EQ(apply(last_step(load)), "(2,1)");
  }
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1 / 2");
}

TEST_F(UploadsTest, of_a_file_with_a_clients_key_replace_the_database_once) {
  const auto load = [this](const std::string& name, std::uint64_t digest) {
    const auto entries = entries_of(file, name, file.size());
    EXPECT_EQ(apply(entries[0]), "");
    return apply(stamped(wire::StagedFile{.load = name,
                                          .bytes = file.size(),
                                          .hash = hash64(file, 0),
                                          .digest = digest,
                                          .options = {.key = "k"}}));
  };
  EXPECT_EQ(load("a", 5), "");
  rig.run({"CREATE TABLE later AS SELECT 1 AS v"});
  EXPECT_EQ(load("b", 5), "");
  EXPECT_EQ(rig.query({"SELECT v FROM later"}), "v [] 1");
  EXPECT_TRUE(load("c", 6).contains("already used for a different request"));
}

TEST_F(UploadsTest, beyond_the_disk_quota_are_refused) {
  std::string last;
  for (const std::string& each : entries_of(file, "a", 100'000, {.writes_max = 30}))
    if (last.empty()) last = apply(each);
  EXPECT_TRUE(last.starts_with("error: database or disk is full")) << last;
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
}

// fuzz/corpus/load/index_of_another_table: DROP TABLE t left its row, and no schema could be read.
TEST_F(UploadsTest, of_a_file_whose_index_names_another_table_are_refused) {
  const std::string sound =
      "CREATE TABLE t(a UNIQUE); CREATE TABLE u(a UNIQUE); ALTER TABLE u RENAME TO T_1;";
  const auto load = [this](const std::string& sql, const std::string& name) {
    std::string answer;
    for (const std::string& each : entries_of(made_by_sqlite(sql), name)) answer = apply(each);
    return answer;
  };
  EXPECT_EQ(load(sound, "a"), "");
  EXPECT_EQ(
      load(
          sound +
              "PRAGMA writable_schema=1; UPDATE sqlite_schema SET tbl_name='T_1' WHERE sql IS NULL",
          "b"),
      "error: cannot load the file: its schema has a row for sqlite_autoindex_t_1 that SQLite "
      "would not have written; sqlite_schema was edited or is corrupt");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
