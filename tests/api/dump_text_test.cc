#include "api/db/dump_text.h"

#include <gtest/gtest.h>

namespace lockstep::api {
namespace THIS_FILE {

TEST(DumpText, statistics_are_found_anew) {
  EXPECT_EQ(
      loadable_text("BEGIN;\nANALYZE \"sqlite_master\";;\n"
                    "INSERT INTO \"sqlite_stat1\" VALUES('t;','i','1 1');\n"
                    "INSERT INTO sqlite_stat4 VALUES(1);\nCREATE INDEX i ON t(a);\nCOMMIT;\n"),
      "BEGIN;\nANALYZE \"sqlite_master\";;\nCREATE INDEX i ON t(a);\nANALYZE;\nCOMMIT;\n");
  EXPECT_EQ(loadable_text("INSERT INTO sqlite_stat1 VALUES(1);SELECT 1"), "SELECT 1\n;ANALYZE;");
}

TEST(DumpText, a_pragma_that_nothing_follows_is_left_out) {
  EXPECT_EQ(loadable_text("PRAGMA foreign_keys=OFF;BEGIN;COMMIT;\nPRAGMA foreign_keys=ON;\n"),
            "PRAGMA foreign_keys=OFF;BEGIN;COMMIT;");
}

TEST(DumpText, all_else_stays) {
  for (const char* text :
       {"", "PRAGMA foreign_keys=ON", "INSERT INTO t VALUES(';INSERT INTO sqlite_stat1 ');-- x",
        "/* ; INSERT INTO sqlite_schema */ SELECT 'open", "SELECT 1;PRAGMA foreign_keys=0;SELECT 2",
        "CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; INSERT INTO sqlite_stat1 VALUES(1); "
        "END;"})
    EXPECT_EQ(loadable_text(text), text);
}

TEST(DumpText, what_cannot_be_loaded_is_refused) {
  EXPECT_FALSE(loadable_text(std::string("SELECT 1;\0DROP TABLE t", 22)));
  const auto edited = loadable_text("PRAGMA writable_schema=ON;INSERT INTO sqlite_schema(type)");
  EXPECT_TRUE(edited.error().text.contains("make a file of it"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
