// What a call of Database::apply() returns is bounded, whatever its entries
// return each: it applies as many as it can keep the results of, and keeps none
// that nobody asks for.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::size_t kEntries = 40;

std::vector<raft::Entry> entries_after(const Rig& rig, const std::string& last_text) {
  std::vector<raft::Entry> entries;
  for (std::size_t i = 1; i <= kEntries; ++i)
    entries.push_back(entry(
        rig.database->status().applied.value + i,
        command({i == kEntries ? last_text : "UPDATE t SET a=a+1 RETURNING zeroblob(30000)"})));
  return entries;
}

// Of blobs, of which there are no others.
std::size_t bytes_of(const std::vector<Applied>& applied) {
  std::size_t bytes = 0;
  for (const Applied& one : applied)
    for (const StatementResult& statement : one.result.statements)
      if (const auto* rows = std::get_if<Rows>(&statement.outcome))
        for (const Cell& cell : rows->cells) bytes += std::get<Bytes>(cell).value.size();
  return bytes;
}

class Results : public testing::Test {
 protected:
  Results() { rig.run({"CREATE TABLE t(a)", "INSERT INTO t VALUES(0)"}); }
  Rig rig{{.limits = {.result_bytes_max = 100'000}}};
};

TEST_F(Results, of_one_call_are_no_more_than_of_two_requests) {
  const std::vector<raft::Entry> entries = entries_after(rig, "UPDATE t SET a=a+1");
  std::size_t done = 0;
  int calls = 0;
  while (done < entries.size()) {
    const auto applied = rig.database->apply(std::span(entries).subspan(done));
    ASSERT_TRUE(applied);
    ASSERT_FALSE(applied->empty());
    EXPECT_LE(bytes_of(*applied), 200'000U);
    for (const Applied& one : *applied) EXPECT_EQ(one.index, entries[done++].index);
    EXPECT_EQ(rig.database->status().applied, entries[done - 1].index);
    EXPECT_EQ(rig.query({"SELECT a FROM t"}), "a [] " + std::to_string(done));
    ++calls;
  }
  EXPECT_GT(calls, 5);
  EXPECT_LT(calls, 20);
}

// Also where each runs alone.
TEST_F(Results, of_entries_that_run_alone_are_bounded_too) {
  std::vector<raft::Entry> entries;
  for (std::size_t i = 1; i <= kEntries; ++i)
    entries.push_back(entry(
        rig.database->status().applied.value + i,
        command({"UPDATE t SET a=a+1 RETURNING zeroblob(30000)"}, {.timeout = milliseconds(1)})));
  const auto applied = rig.database->apply(entries);
  ASSERT_TRUE(applied);
  EXPECT_LT(applied->size(), 10U);
  EXPECT_LE(bytes_of(*applied), 200'000U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
