// What a statement does not keep in memory goes to files without a name, has a bound, and changes
// nothing of what the statement does.
#include "sql/vfs/temp_files.h"

#include <gtest/gtest.h>

#include "sql/space_errors.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// About 40 MB of different values.
constexpr char kMuch[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<400) "
    "SELECT DISTINCT hex(zeroblob(50000))||i AS x FROM n ORDER BY x DESC";

TEST(TempFiles, large_results_in_between_go_to_the_disk_and_leave_nothing) {
  Rig rig;
  std::uint64_t written = 0;
  std::uint64_t created = 0;
  rig.disk.observe(
      [&](std::string_view op, std::string_view file, std::uint64_t, std::string_view bytes) {
        if (!file.starts_with(kTempPrefix)) return;
        written += bytes.size();
        created += op == "create" ? 1 : 0;
      });
  const std::string counted =
      std::string("SELECT count(*) AS c, max(length(x)) AS l FROM (") + kMuch + ")";
  EXPECT_EQ(rig.query({counted}), "c,l [,] 400,100003");
  EXPECT_GT(written, 30u << 20);
  EXPECT_GT(created, 0u);
  EXPECT_EQ(rig.database->status().temp_bytes, 0u);
  EXPECT_GT(rig.database->status().temp_bytes_most, 30u << 20);
  rig.run({"CREATE TABLE t(x)"});
  // A small one needs none.
  written = 0;
  EXPECT_EQ(rig.query({"SELECT count(DISTINCT length(x)) AS c FROM t"}), "c [] 0");
  EXPECT_EQ(written, 0u);
  const auto names = rig.disk.list();
  ASSERT_TRUE(names);
  for (const std::string& name : *names) EXPECT_FALSE(name.starts_with(kTempPrefix)) << name;
}

TEST(TempFiles, those_of_a_process_that_ended_are_removed) {
  Rig rig;
  ASSERT_TRUE(rig.disk.open(std::string(kTempPrefix) + "7", env::OpenMode::create));
  ASSERT_TRUE(rig.disk.sync_dir());
  rig.reopen();
  const auto names = rig.disk.list();
  ASSERT_TRUE(names);
  for (const std::string& name : *names) EXPECT_FALSE(name.starts_with(kTempPrefix)) << name;
}

TEST(TempFiles, a_read_that_wants_too_much_fails_alone) {
  Rig rig({.temp_bytes_max = 10 << 20});
  rig.run({"CREATE TABLE t(x)", "INSERT INTO t VALUES(1)"});
  EXPECT_EQ(rig.query({kMuch}), "?!" + read_lacks_temporary_space());
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 1");
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(2)"}), "(2,1)");
}

TEST(TempFiles, of_reads_are_only_so_many) {
  const auto with_tables = [](int count) {
    std::string with = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<40)";
    std::string from = " SELECT 1 AS c FROM t0";
    for (int i = 0; i < count; ++i) {
      const std::string name = "t" + std::to_string(i);
      with += "," + name + " AS MATERIALIZED (SELECT hex(zeroblob(50000)) FROM n)";
      if (i > 0) from += "," + name;
    }
    return with + from + " LIMIT 1";
  };
  Rig rig({.shared_temp_files = 2});
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(rig.query({with_tables(5)}), "?!" + read_lacks_temporary_space());
    EXPECT_EQ(rig.query({with_tables(4)}), "c [] 1");
  }
}

TEST(TempFiles, of_reads_leave_half_of_the_disk_to_writes) {
  Rig rig;
  ASSERT_EQ(rig.query({kMuch}).find('!'), std::string::npos);
  const std::uint64_t needed = rig.database->status().temp_bytes_most;
  rig.disk.set_capacity(needed * 2 / 3);  // It counts no file without a name.
  EXPECT_EQ(rig.query({kMuch}), "?!" + read_lacks_temporary_space());
  rig.disk.set_capacity(needed * 3 / 2);
  EXPECT_EQ(rig.query({kMuch}).find('!'), std::string::npos);
}

TEST(TempFiles, of_a_late_read_are_given_up_and_the_next_question_is_answered) {
  Rig rig;
  TimePoint now{};
  rig.disk.observe(
      [&](std::string_view op, std::string_view file, std::uint64_t, std::string_view) {
        if (op == "write" && file.starts_with(kTempPrefix))
          rig.reader->tell_time(now += seconds(1));
      });
  EXPECT_EQ(rig.query({kMuch}, {.timeout = seconds(2)}), "?!query timeout");
  // Enough to prepare that the time would be looked at.
  std::string many = "SELECT 1";
  for (int i = 0; i < 400; ++i) many += " UNION ALL SELECT 1";
  EXPECT_TRUE(rig.is_read_only({many}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
