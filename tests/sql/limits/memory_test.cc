// "Out of memory" in a write: an error of the statement if SQLite never asked the machine, the same
// on every replica; else the machine's failure, and no answer.
#include "sql/limits/memory.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <fstream>

#include "tests/sql/support/no_memory.h"
#include "tests/sql/support/support.h"

// g++ has a macro for it, clang a question.
#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define LOCKSTEP_SANITIZED
#endif
#elif defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define LOCKSTEP_SANITIZED
#endif

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kTooMuch[] = "INSERT INTO t SELECT length(hex(zeroblob(20000000)))";
// Rows stand in the table when it fails.
constexpr char kTooMuchLater[] =
    "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<500) "
    "SELECT CASE WHEN i<400 THEN i ELSE length(hex(zeroblob(20000000))) END FROM n";

TEST(Memory, a_write_that_needs_too_much_fails_alone) {
  const std::string failed = "!out of memory";
  for (const bool transaction : {false, true}) {
    const Options options{.transaction = transaction};
    const std::vector<std::string> commands{
        command({"CREATE TABLE t(x)", "CREATE TABLE u(x UNIQUE)",
                 "CREATE VIRTUAL TABLE f USING fts5(a)"}),
        command({"INSERT INTO t VALUES(1)", "INSERT INTO f VALUES('one')"}),
        command({"INSERT INTO u VALUES(1)", kTooMuch, "INSERT INTO u VALUES(2)"}, options),
        command({"INSERT INTO f VALUES('two')"}),
        command({"INSERT INTO u VALUES(3)", kTooMuchLater, "INSERT INTO f VALUES('three')"},
                options),
        command({"BEGIN; INSERT INTO u VALUES(5); " + std::string(kTooMuchLater)}),
        command({"INSERT INTO t VALUES(4)"})};
    Rig together;
    const NoMemory limit(4 << 20);
    const auto shown = together.batch(commands);
    EXPECT_EQ(shown[2], transaction ? "(1,1); " + failed : "(1,1); " + failed + "; (2,1)");
    EXPECT_EQ(shown[4], transaction ? "(1,1); " + failed : "(3,1); " + failed + "; (3,1)");
    EXPECT_EQ(shown[5], "error: transaction left open by the request: rolled back (out of memory)");
    EXPECT_EQ(together.query({"SELECT group_concat(x) FROM t"}), "group_concat(x) [] '1,4'");

    Rig apart({.seed = 3, .cache_pages = 10});
    for (std::size_t i = 0; i < commands.size(); ++i) {
      EXPECT_EQ(apart.batch({commands[i]})[0], shown[i]) << i;
      ASSERT_TRUE(apart.database->durable_point());
      apart.reopen();
    }
    EXPECT_EQ(apart.content(), together.content());
  }
}

// A short text may name what is long.
TEST(Memory, statements_that_take_much_of_it_are_not_kept) {
  Rig rig;
  rig.run({"CREATE TABLE t(\"" + std::string(1 << 20, 'a') + "\")"});
  rig.query({"SELECT * FROM t"});
  const std::int64_t before = sqlite3_memory_used();
  for (int i = 0; i < 20; ++i) {
    const std::string note = " -- " + std::to_string(i);
    rig.query({"SELECT * FROM t" + note});
    rig.request({"INSERT INTO t VALUES(1) RETURNING *" + note});
  }
  EXPECT_LT(sqlite3_memory_used(), before + (4 << 20));
}

// Lengths that SQLite's modules add up stay far from what an int holds.
TEST(Memory, the_machine_is_never_asked_for_more_than_a_gibibyte) {
  Rig rig;
  const std::uint64_t before = refused_allocations();
  const auto refused = [](void* memory) {
    sqlite3_free(memory);
    return memory == nullptr;
  };
  EXPECT_TRUE(refused(sqlite3_malloc64(kAllocationBytesMax + 1ull)));
  EXPECT_TRUE(refused(sqlite3_malloc64(1ull << 40)));
  void* const some = sqlite3_malloc64(100);
  EXPECT_EQ(sqlite3_realloc64(some, kAllocationBytesMax + 1ull), nullptr);
  EXPECT_FALSE(refused(some));
  EXPECT_EQ(refused_allocations(), before);
}

TEST(Memory, what_the_machine_refuses_is_no_answer) {
#ifdef LOCKSTEP_SANITIZED
  GTEST_SKIP() << "the sanitizer's own allocator ends the process";
#endif
  Rig rig;
  rig.run({"CREATE TABLE t(x)"});
  const std::uint64_t before = refused_allocations();
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  rlimit free{};
  ASSERT_EQ(getrlimit(RLIMIT_AS, &free), 0);
  const rlimit tight{.rlim_cur = pages * 4096 + (16 << 20), .rlim_max = free.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_AS, &tight), 0);
  const std::string shown = rig.run({kTooMuch});
  ASSERT_EQ(setrlimit(RLIMIT_AS, &free), 0);
  EXPECT_EQ(shown, "failed: server busy: not enough memory for this write; try again later");
  EXPECT_GT(refused_allocations(), before);
}

// Whatever it lacks memory for, an entry that brings a file fails as the machine's failure does, or
// is carried out; nothing of it is there by halves.
TEST(Memory, loads_that_lack_it_end_no_process) {
  const std::string file =
      made_by_sqlite("CREATE TABLE t(v); INSERT INTO t VALUES(zeroblob(300000))");
  Options load;
  load.kind = wire::CommandKind::load;
  unsigned failed = 0;
  for (std::int64_t left = 256; left < 4 << 20; left = left * 5 / 4) {
    Rig rig;
    rig.run({"CREATE TABLE old(v)"});
    ASSERT_TRUE(rig.database->durable_point());
    const std::string bytes = command({Text("file", {{"", wire::BlobBytes{file}}})}, load);
    const bool done = [&] {
      const NoMemory limit(left);
      const auto applied = rig.writer->write(bytes);
      return applied && applied->error.empty();
    }();
    failed += done ? 0 : 1;
    const char* const now = done ? "SELECT count(*) AS n FROM t" : "SELECT 1 AS n, v FROM old";
    EXPECT_EQ(rig.query({now}), done ? "n [] 1" : "n,v [,]") << left;
  }
  EXPECT_GT(failed, 10u);
}

TEST(Memory, errors_that_owe_their_length_to_the_schema_do_not_add_up) {
  Rig rig;
  rig.batch({command({"CREATE VIEW v AS SELECT * FROM " + std::string(400'000, 'n')})});
  wire::CommandWriter writer(wire::CommandKind::query, false, false, {});
  for (int i = 0; i < 50; ++i) writer.statement("SELECT * FROM v");
  const auto result = rig.reader->query(writer.take(), {});
  ASSERT_TRUE(result);
  ASSERT_EQ(result->statements.size(), 50u);
  EXPECT_GT(std::get<SqlError>(result->statements.front().outcome).text.size(), 400'000u);
  EXPECT_LT(std::get<SqlError>(result->statements.back().outcome).text.size(), 5'000u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
