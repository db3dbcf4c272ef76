// The SQLite in this program is the one that we chose and built, with the options that we chose.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

TEST(Sqlite, converts_a_real_to_text_with_15_digits_in_any_version) {
  Rig rig;
  EXPECT_EQ(rig.query({"SELECT ''||1234567.123456789 AS s"}), "s [] '1234567.12345679'");
  EXPECT_EQ(rig.request({"SELECT ''||(0.1+0.2) AS s"}), "s [] '0.3'");
}

TEST(Sqlite, gives_no_client_access_to_raw_pages_or_files) {
  Rig rig;
  EXPECT_TRUE(
      rig.query({"SELECT * FROM sqlite_dbpage"}).ends_with("!no such table: sqlite_dbpage"));
  EXPECT_EQ(rig.run({"UPDATE sqlite_dbpage SET data=zeroblob(4096)"}).front(), '!');
  EXPECT_EQ(rig.run({"SELECT load_extension('x')"}), "!no such function: load_extension");
  EXPECT_EQ(rig.run({"VACUUM INTO 'x'"}), "!VACUUM INTO is not allowed");
}

TEST(Sqlite, has_the_options_we_chose) {
  const auto has = [](const char* name) { return sqlite3_compileoption_used(name) != 0; };
  for (const char* name :
       {"ENABLE_FTS3", "ENABLE_FTS3_PARENTHESIS", "ENABLE_FTS4", "ENABLE_FTS5", "ENABLE_RTREE",
        "ENABLE_GEOPOLY", "ENABLE_MATH_FUNCTIONS", "ENABLE_DBSTAT_VTAB", "ENABLE_STMTVTAB",
        "ENABLE_UPDATE_DELETE_LIMIT", "ENABLE_SESSION", "ENABLE_PREUPDATE_HOOK",
        "ENABLE_COLUMN_METADATA", "SOUNDEX", "OMIT_SHARED_CACHE", "OMIT_DEPRECATED", "THREADSAFE=2",
        "MAX_WORKER_THREADS=0", "MAX_MMAP_SIZE=0"}) {
    EXPECT_TRUE(has(name)) << name;
  }
  // As rqlite has it; and the other would reach beyond the database.
  for (const char* name : {"LIKE_DOESNT_MATCH_BLOBS", "USE_URI"}) EXPECT_FALSE(has(name)) << name;
}

TEST(Sqlite, knows_what_it_learned_since_2022) {
  Rig rig;
  EXPECT_EQ(rig.query({"SELECT json(jsonb('[1,2]')) AS a, unhex('4142') AS b, concat('a',1) AS c,"
                       " octet_length('\u00e9') AS d, json('{a:1}') AS e"}),
            "a,b,c,d,e [,,,,] '[1,2]',x'4142','a1',2,'{\"a\":1}'");
  EXPECT_EQ(rig.query({"SELECT group_concat(value ORDER BY value DESC) AS a,"
                       " string_agg(value, '+') AS b FROM json_each('[2,1,3]')"}),
            "a,b [,] '3,2,1','2+1+3'");
  EXPECT_EQ(rig.query({"SELECT datetime(1.25,'unixepoch','subsec') AS a, date('2024-02-30') AS b,"
                       " strftime('%G-%V', '2024-12-30') AS c, x'61' LIKE 'a' AS d"}),
            "a,b,c,d [,,,] '1970-01-01 00:00:01.250','2024-03-01','2025-01',1");
  EXPECT_EQ(rig.run({"CREATE TABLE t(x)", "INSERT INTO t VALUES(1),(2),(3)",
                     "DELETE FROM t ORDER BY x DESC LIMIT 1", "UPDATE t SET x=5 ORDER BY x LIMIT 1",
                     "INSERT INTO t VALUES(\"a string\")"}),
            "(0,0); (3,3); (3,1); (3,1); (3,1)");
  EXPECT_EQ(rig.query({"SELECT group_concat(x) AS x FROM t"}), "x [] '5,2,a string'");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
