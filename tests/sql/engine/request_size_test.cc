// Which requests of a batch get a commit of their own.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <span>
#include <string>
#include <vector>

#include "sql/changes/capture_options.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kSizedTables[] = R"(
CREATE TABLE paid(cents); INSERT INTO paid VALUES(0);
CREATE TABLE three(id INTEGER PRIMARY KEY, v); INSERT INTO three(v) VALUES(1), (2), (3);
CREATE TABLE twenty(k PRIMARY KEY, v) WITHOUT ROWID;
CREATE TABLE many(id INTEGER PRIMARY KEY, v);
WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 5000)
INSERT INTO many SELECT i, 0 FROM c;
INSERT INTO twenty SELECT id, 0 FROM many LIMIT 20;
CREATE TABLE one(v); INSERT INTO one VALUES(0);
CREATE TABLE switch(v);
CREATE TRIGGER resets AFTER INSERT ON switch BEGIN UPDATE three SET v = 0; END;
CREATE TABLE files(v); INSERT INTO files VALUES(randomblob(1200000));)";

// Runs `sql` between two payments on each side. Returns whether it shared its commit with one.
bool shares_commit(const std::string& sql, bool captures) {
  DatabaseOptions options;
  if (captures) options.capture = std::make_shared<CaptureOptions>();
  Rig rig(options);
  EXPECT_FALSE(rig.run({kSizedTables}).contains('!'));
  const std::string pay = command({"UPDATE paid SET cents = cents + 1"});
  const std::vector<std::string> commands = {pay, pay, command({sql}), pay, pay};
  bool shares = false;
  for (std::size_t done = 0; done < commands.size();) {
    const auto results = rig.writer->write_batch(std::span(commands).subspan(done)).value();
    if (done <= 2 && done + results.size() > 2) {
      shares = results.size() > 1;
      EXPECT_FALSE(show(results[2 - done]).contains('!')) << sql;
    }
    done += results.size();
  }
  EXPECT_TRUE(rig.query({"SELECT cents FROM paid"}).ends_with(" 4")) << sql;
  return shares;
}

TEST(RequestSize, a_large_change_or_a_schema_change_has_a_commit_of_its_own) {
  for (const bool captures : {false, true})
    for (const char* const sql :
         {"UPDATE three SET v = 0", "DELETE FROM three",
          "REPLACE INTO three SELECT id, 9 FROM three", "INSERT INTO switch VALUES(1)",
          "UPDATE twenty SET v = 1 WHERE k <= 10", "DELETE FROM many WHERE id <= 1000",
          "UPDATE many SET v = 1 WHERE id <= 1000; SELECT 1",
          "INSERT INTO files VALUES(zeroblob(1100000))", "DELETE FROM files WHERE rowid = 1",
          "INSERT INTO three(v) SELECT v FROM many LIMIT 1000",
          "INSERT INTO twenty SELECT -id, v FROM many", "DROP TABLE switch", "ANALYZE", "VACUUM"})
      EXPECT_FALSE(shares_commit(sql, captures)) << sql;
}

TEST(RequestSize, smaller_changes_share_their_commit) {
  for (const bool captures : {false, true})
    for (const char* const sql :
         {"UPDATE three SET v = 0 WHERE id < 3", "UPDATE twenty SET v = 1 WHERE k <= 9",
          "DELETE FROM many WHERE id < 1000", "INSERT INTO three(v) SELECT v FROM many LIMIT 999",
          "INSERT INTO twenty SELECT -id, v FROM many LIMIT 999",
          "INSERT INTO files VALUES(zeroblob(90000))",
          "UPDATE one SET v = 1; UPDATE one SET v = 2; UPDATE one SET v = 3"})
      EXPECT_TRUE(shares_commit(sql, captures)) << sql;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
