#include "sql/sandbox/functions.h"

#include <gtest/gtest.h>

#include "tests/sql/support/support.h"
#include "wire/command_header.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string with_seed(const char* sql, wire::Seed seed) {
  std::string bytes = command({sql}, {.kind = wire::CommandKind::request});
  wire::stamp_command(bytes, {.now = {}, .seed = seed});
  return bytes;
}

TEST(TotalChanges, counts_the_rows_of_its_request_and_its_triggers) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)", "CREATE TABLE log(x)", "INSERT INTO t VALUES(0)",
           "CREATE TRIGGER copy AFTER UPDATE ON t BEGIN INSERT INTO log VALUES(new.x); END"});
  constexpr char kTotal[] = "SELECT total_changes() AS n";
  EXPECT_EQ(rig.request({"INSERT INTO t VALUES(1),(2)", kTotal, "UPDATE t SET x=x+1", kTotal}),
            "(3,2); n [] 2; (3,3); n [] 8");
  EXPECT_EQ(rig.request({"DELETE FROM t WHERE x=1", kTotal}), "(3,1); n [] 1");
  EXPECT_EQ(rig.query({kTotal}), "n [] 0");
}

TEST(TotalChanges, leaves_out_other_requests_of_the_batch_and_their_keys) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)"});
  const std::vector<Text> texts = {"INSERT INTO t VALUES(total_changes())",
                                   "INSERT INTO t VALUES(total_changes())"};
  rig.batch({command(texts, {.key = "a"}), command(texts, {.key = "b"}), command(texts)});
  EXPECT_EQ(rig.query({"SELECT group_concat(x) AS x FROM t"}), "x [] '0,1,0,1,0,1'");
}

TEST(Random, follows_from_both_halves_of_the_seed_on_readers_and_on_the_executor) {
  Rig rig;
  constexpr char kDraw[] = "SELECT hex(randomblob(16)) AS token, random() AS n";
  const auto read = [&](wire::Seed seed) {
    return show(rig.reader->query(with_seed(kDraw, seed)).value());
  };
  EXPECT_EQ(rig.batch({with_seed(kDraw, {1, 2})}).at(0), read({1, 2}));
  EXPECT_NE(read({1, 2}), read({1, 3}));
  EXPECT_NE(read({1, 2}), read({4, 2}));
  const std::string zero(8, '\0');
  EXPECT_EQ(show(rig.reader->query(with_seed("SELECT random() AS n", {1, 2})).value()),
            "n [] " + std::to_string(static_cast<std::int64_t>(siphash({1, 2}, zero))));
}

// These are the first outputs of xoshiro256** after SplitMix64 has expanded the seed 7.
TEST(Random, an_entry_of_release_0_1_0_gets_the_values_that_it_had) {
  Rig rig;
  rig.run({"CREATE TABLE t(a, b, c)"});
  std::string old = with_seed(
      "INSERT INTO t VALUES(random(), NULL, NULL);"
      "UPDATE t SET b=hex(randomblob(3)), c=total_changes()",
      {7, 0});
  old[wire::kFlagsAt] ^= wire::kLongSeedFlag;
  old.resize(old.size() - wire::kSeedTrailerSize);
  rig.batch({old});
  EXPECT_EQ(rig.query({"SELECT * FROM t"}), "a,b,c [,,] -5523389002881075622,'D22C48',0");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
