// A batch has a disk quota: how long the database may become, and how many pages it may change.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

struct Story {
  const char* name;
  std::vector<std::vector<Text>> setup;
  std::vector<Text> probe;
};

std::vector<Story> stories() {
  const Text many =
      "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c WHERE x<400) "
      "INSERT INTO t(a,b) SELECT x, hex(randomblob(150)) FROM c";
  const std::vector<Text> tables{"CREATE TABLE t(a,b)", "CREATE INDEX ta ON t(b)"};
  return {{"insert", {tables}, {many}},
          {"update", {tables, {many}}, {"UPDATE t SET b=a||b WHERE a%3=0"}},
          {"delete", {tables, {many}}, {"DELETE FROM t WHERE a%2=0", "DELETE FROM t WHERE a%5=1"}},
          {"index", {tables, {many}}, {"CREATE INDEX tb ON t(a,b)", "INSERT INTO t(a) VALUES(1)"}},
          {"words",
           {{"CREATE VIRTUAL TABLE f USING fts5(w)"}},
           {"INSERT INTO f VALUES('some words to find')", "INSERT INTO f VALUES('more')"}},
          {"large", {tables}, {"INSERT INTO t VALUES(1,zeroblob(300000))", "DELETE FROM t"}}};
}

class Room : public testing::TestWithParam<Story> {
 protected:
  // A request is done whole, as without a quota, or a statement of it fails for lack of space.
  std::string answer(const Options& options) {
    Rig limited({.cache_pages = 10});
    Rig unlimited;
    for (const auto& texts : GetParam().setup) {
      limited.run(texts);
      unlimited.run(texts);
    }
    const std::string shown = limited.run(GetParam().probe, options);
    const bool is_full = shown.contains("database or disk is full");
    if (!is_full) {
      EXPECT_EQ(shown, unlimited.run(GetParam().probe, {.transaction = options.transaction}));
      EXPECT_EQ(limited.content(), unlimited.content());
    } else if (options.transaction) {
      const Text objects = "SELECT group_concat(name) AS n FROM sqlite_schema";
      const Text rows = "SELECT count(*) AS c, total(length(b)) AS b FROM t";
      EXPECT_EQ(limited.query({objects, rows}), unlimited.query({objects, rows}));
    }
    EXPECT_EQ(limited.query({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
    return shown;
  }
  // From too little to enough.
  void grow(const std::function<Options(std::uint32_t)>& options_of) {
    int failures = 0;
    int trials = 0;
    for (std::uint32_t pages = 1; pages < 1000; pages += 1 + pages / 2) {
      const std::string shown = answer(options_of(pages));
      ++trials;
      if (shown.contains("database or disk is full")) ++failures;
      ASSERT_FALSE(HasFailure()) << pages << ": " << shown;
    }
    EXPECT_GT(failures, 0);
    EXPECT_LT(failures, trials);
  }
};

TEST_P(Room, for_changes_fails_a_request_cleanly) {
  for (const bool transaction : {false, true}) {
    grow([&](std::uint32_t pages) {
      return Options{.transaction = transaction, .room = {.writes_max = pages}};
    });
  }
}

TEST_P(Room, for_pages_fails_a_request_cleanly) {
  const std::string_view name = GetParam().name;
  if (name == "delete" || name == "words") return;  // They need none.
  grow([](std::uint32_t pages) { return Options{.room = {.pages_max = pages}}; });
}

// What a database may become is weighed from what it is, also before anything new was written.
TEST(RoomAfterRestart, begins_with_the_pages_that_are_there) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)",
           "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 2000) "
           "INSERT INTO t SELECT randomblob(500) FROM n"});
  const std::uint32_t pages = rig.database->status().pages;
  EXPECT_GT(pages, 200U);
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  rig.reopen();
  EXPECT_EQ(rig.database->status().pages, pages);
}

TEST(Executor, leaves_requests_for_later_once_errors_or_columns_take_much) {
  for (const char* sql : {"INSERT INTO t SELECT json_extract('{}', hex(zeroblob(300000)))",
                          "DELETE FROM t WHERE 0 RETURNING v, v, v, v, v, v"}) {
    Rig rig({.limits = {.result_bytes_max = 1u << 20}});
    rig.run({"CREATE TABLE t(v " + std::string(100'000, 't') + ")"});
    const std::vector<std::string> commands(10, command({sql}));
    EXPECT_EQ(rig.writer->write_batch(commands).value().size(), 2u) << sql;
  }
}

INSTANTIATE_TEST_SUITE_P(Stories, Room, testing::ValuesIn(stories()),
                         [](const auto& story) { return std::string(story.param.name); });

TEST(WriteMemory, a_write_of_too_many_pages_is_undone_and_names_the_limit) {
  Rig rig({.write_memory_bytes = 10'240});
  rig.run({"CREATE TABLE t(b)"});
  for (int half = 0; half < 2; ++half) rig.run({"INSERT INTO t VALUES(randomblob(800000))"});
  for (const char* sql : {"UPDATE t SET b = zeroblob(800000)", "VACUUM"}) {
    const auto before = rig.content();
    const std::string shown = rig.run({sql});
    EXPECT_TRUE(shown.contains("256 pages (1 MiB), which is the limit for the leader's memory"))
        << shown;
    EXPECT_EQ(rig.content(), before);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
