// VACUUM copies the whole database: beside the data, not in memory, however large it is.
#include <gtest/gtest.h>

#include "sql/vfs/temp_files.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::uint64_t kRowBytes = 3000;
constexpr std::uint64_t kRows = 6000;

class Vacuum : public testing::Test {
 protected:
  Vacuum() {
    rig.run({"CREATE TABLE t(id INTEGER PRIMARY KEY,x)", "CREATE TABLE u(x)",
             "INSERT INTO u VALUES(1)",
             "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT " +
                 std::to_string(2 * kRows) + ") INSERT INTO t(x) SELECT randomblob(" +
                 std::to_string(kRowBytes) + ") FROM n",
             "DELETE FROM t WHERE id%2=0"});
    content = rig.content();
  }
  void expect_whole() {
    rig.disk.observe(nullptr);
    EXPECT_EQ(rig.content(), content);
    EXPECT_EQ(rig.request({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
    EXPECT_LT(rig.database->status().pages, kRows * 5 / 4);
    EXPECT_EQ(rig.database->status().temp_bytes, 0U);
  }
  Rig rig;
  std::uint64_t content = 0;
};

TEST_F(Vacuum, keeps_its_copy_in_a_file) {
  std::uint64_t written = 0;
  rig.disk.observe(
      [&](std::string_view op, std::string_view file, std::uint64_t, std::string_view bytes) {
        if (op == "write" && file.starts_with(kTempPrefix)) written += bytes.size();
      });
  EXPECT_EQ(rig.run({"VACUUM"}), "(12000,6000)");
  EXPECT_GT(written, kRows * kRowBytes / 2);
  expect_whole();
}

TEST_F(Vacuum, is_undone_where_the_disk_is_full_and_works_once_there_is_room) {
  std::uint64_t writes = 0;
  rig.disk.observe(
      [&](std::string_view op, std::string_view file, std::uint64_t, std::string_view) {
        if (op == "write" && file.starts_with(kTempPrefix) && ++writes == 10)
          rig.disk.set_full(true);
      });
  const auto refused = rig.writer->write(command({"UPDATE u SET x=2", "VACUUM"}));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::no_space);
  EXPECT_EQ(rig.content(), content);
  rig.disk.set_full(false);
  EXPECT_EQ(rig.run({"VACUUM"}), "(12000,6000)");
  expect_whole();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
