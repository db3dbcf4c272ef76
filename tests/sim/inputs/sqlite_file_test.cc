// The contents that the backup oracles compare include SQLite's own tables.
#include "sim/oracles/sqlite_file.h"

#include <gtest/gtest.h>

#include <string>

#include "sim/machine/disk/disk.h"
#include "sql/local_writer.h"

namespace lockstep::sim {
namespace THIS_FILE {

class DumpContents : public testing::Test {
 protected:
  // Opening a database sets the SQLite library up.
  void SetUp() override {
    SimDisk disk{Rng(1)};
    ASSERT_TRUE(sql::Database::open(disk, {}));
  }
  static Contents after(const std::string& script) {
    SqliteFile file;
    EXPECT_TRUE(file.run(
        "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES(1);" + script));
    return file.contents(Fidelity::dump);
  }
};

TEST_F(DumpContents, a_stale_counter_before_the_right_one_is_a_difference) {
  EXPECT_NE(contents_difference(after("INSERT INTO sqlite_sequence VALUES('t', 5)"),
                                after("UPDATE sqlite_sequence SET seq = 5")),
            "");
}

TEST_F(DumpContents, missing_statistics_are_a_difference) {
  EXPECT_EQ(contents_difference(after(""), after("ANALYZE")), "statistics: missing");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
