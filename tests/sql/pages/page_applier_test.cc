// An entry is applied only to the state that it was computed from, and a run becomes visible all at
// once or never.
#include <gtest/gtest.h>

#include <functional>

#include "sql/checksum/page_hash.h"
#include "tests/sql/support/pipeline.h"
#include "tests/sql/support/support.h"
#include "wire/page_entry.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kManyRows[] =
    "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 20) "
    "SELECT randomblob(3000) FROM n";

raft::Entry placed(raft::Entry original, LogIndex index, Term term = Term{1}) {
  original.index = index;
  original.term = term;
  return original;
}

using Edit = std::function<void(wire::PageEntry&)>;

raft::Entry edited(const raft::Entry& original, const Edit& edit) {
  wire::PageEntry decoded = wire::decode_page_entry(original.payload.view()).value();
  edit(decoded);
  wire::PageEntryWriter writer;
  for (const auto& [page, diff] : decoded.changes) writer.add(page, diff);
  return entry(original.index.value, writer.finish(decoded.header));
}

class Applying : public testing::Test {
 protected:
  Applying() { rig.run({"CREATE TABLE t(v)", "INSERT INTO t VALUES(1)"}); }
  // The entries of a write on top of the applied state, which stays as it is.
  std::vector<raft::Entry> entries_of(const char* sql) {
    return Pipeline(*rig.database, Term{1}).propose({command({sql})}).value().entries;
  }
  LogIndex next() const { return rig.database->status().applied.next(); }
  std::string count() { return rig.query({"SELECT count(*) AS c FROM t"}); }
  void expect_refused(const raft::Entry& bad) {
    const DatabaseStatus before = rig.database->status();
    const std::uint64_t operations = rig.disk.operations();
    const auto applied = rig.database->apply({&bad, 1});
    ASSERT_FALSE(applied);
    EXPECT_EQ(applied.error().code, Errc::diverged) << applied.error().text;
    EXPECT_EQ(rig.disk.operations(), operations);
    EXPECT_EQ(rig.database->status().applied, before.applied);
    EXPECT_EQ(rig.database->status().hash, before.hash);
    EXPECT_EQ(rig.database->counted_hash(), before.hash);
  }

  Rig rig{{.entry_pages = 6}};
};

TEST_F(Applying, an_entry_that_does_not_fit_changes_nothing) {
  const raft::Entry good = entries_of("INSERT INTO t VALUES(randomblob(5000))").at(0);
  const std::vector<Edit> edits{
      [](auto& e) { ++e.header.hash_before; },
      [](auto& e) { ++e.header.hash_after; },
      [](auto& e) { ++e.header.pages; },
      [](auto& e) { e.header.pages = UINT32_MAX; },
      [](auto& e) { e.header.begins = false; },
      [](auto& e) { e.header.from_scratch = true; },
      [](auto& e) { e.changes.pop_back(); },
      [](auto& e) { e.changes.back().diff = ""; },
      [](auto& e) { e.changes.back().diff.remove_suffix(1); },
      [](auto& e) { e.changes.back().page = e.header.pages += 1; },
      [](auto& e) { e.changes.back().page = e.header.pages = kLockPage; }};
  for (std::size_t i = 0; i < edits.size(); ++i) {
    SCOPED_TRACE(i);
    expect_refused(edited(good, edits[i]));
  }
  expect_refused(entry(next().value, "garbage"));
  EXPECT_EQ(count(), "c [] 1");
  ASSERT_TRUE(rig.apply({&good, 1}));
  expect_refused(placed(good, next()));
  EXPECT_EQ(count(), "c [] 2");
}

TEST_F(Applying, an_entry_with_a_flipped_bit_in_its_diffs_or_hashes_changes_nothing) {
  constexpr std::size_t kCountersBegin = 22;  // Only the log's checksums cover the counters.
  constexpr std::size_t kCountersEnd = 38;
  const std::string good(entries_of("INSERT INTO t VALUES('some text')").at(0).payload.view());
  for (std::size_t at = 2; at < good.size(); ++at) {
    if (at >= kCountersBegin && at < kCountersEnd) continue;
    SCOPED_TRACE(at);
    std::string bad = good;
    bad[at] = static_cast<char>(bad[at] ^ 0x40);
    expect_refused(entry(next().value, bad));
  }
}

TEST_F(Applying, sql_statements_of_an_earlier_release_are_refused) {
  raft::Entry old = entry(next().value, command({"INSERT INTO t VALUES(2)"}));
  old.kind = raft::EntryKind::command;
  expect_refused(old);
  old.payload = Blob(command({"SELECT 1"}, {.kind = wire::CommandKind::strong_read}));
  EXPECT_TRUE(rig.apply({&old, 1}));
}

TEST_F(Applying, stops_before_a_bad_entry_and_keeps_those_before_it) {
  const raft::Entry good = entries_of("INSERT INTO t VALUES(2)").at(0);
  const std::vector<raft::Entry> entries{good, placed(good, good.index.next())};
  EXPECT_EQ(rig.database->apply(entries), 1U);
  expect_refused(entries[1]);
  EXPECT_EQ(count(), "c [] 2");
}

// The hash of release 0.1.0 skipped such bytes, and a diff relies on all that it does not carry.
TEST_F(Applying, a_replica_that_differs_in_one_unused_byte_refuses_the_next_entry) {
  const raft::Entry good = entries_of("INSERT INTO t VALUES(2)").at(0);
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  Page before;
  rig.disk.contents(kMainName)->copy(before.data(), kPageBytes, kPageBytes);
  Page after = before;
  after[kPageBytes / 2] = 'x';
  std::string diff;
  wire::append_diff(before, after, diff);
  const raft::Entry deviation = edited(good, [&](wire::PageEntry& e) {
    e.changes = {{.page = 2, .diff = diff}};
    e.header.hash_after = e.header.hash_before - page_hash(2, before) + page_hash(2, after);
  });
  ASSERT_TRUE(rig.apply({&deviation, 1}));
  EXPECT_EQ(count(), "c [] 1");
  expect_refused(placed(good, next()));
}

TEST_F(Applying, a_run_is_neither_visible_nor_durable_before_its_last_entry) {
  const std::vector<raft::Entry> run = entries_of(kManyRows);
  ASSERT_GT(run.size(), 2U);
  const DatabaseStatus before = rig.database->status();
  for (const raft::Entry& each : std::span(run).first(run.size() - 1)) {
    ASSERT_TRUE(rig.apply({&each, 1}));
    ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
    const DatabaseStatus status = rig.database->status();
    EXPECT_EQ(status.applied, each.index);
    EXPECT_EQ(status.settled, before.applied);
    EXPECT_EQ(status.durable, before.applied);
    EXPECT_EQ(status.hash, before.hash);
    EXPECT_EQ(count(), "c [] 1");
  }
  ASSERT_TRUE(rig.apply({&run.back(), 1}));
  EXPECT_EQ(count(), "c [] 21");
  EXPECT_EQ(rig.database->status().settled, run.back().index);
  rig.reopen();
  EXPECT_EQ(count(), "c [] 1");
  ASSERT_TRUE(rig.apply(run));
  EXPECT_EQ(count(), "c [] 21");
}

TEST_F(Applying, other_entries_may_come_between_those_of_a_run) {
  for (const raft::Entry& each : entries_of(kManyRows)) {
    EXPECT_EQ(count(), "c [] 1");
    const std::vector<raft::Entry> two{entry(next().value, ""), placed(each, next().next())};
    ASSERT_TRUE(rig.apply(two));
  }
  EXPECT_EQ(count(), "c [] 21");
}

TEST_F(Applying, a_bad_entry_in_a_run_leaves_the_run_open) {
  for (const raft::Entry& each : entries_of(kManyRows)) {
    expect_refused(edited(each, [](auto& e) { ++e.header.hash_after; }));
    ASSERT_TRUE(rig.apply({&each, 1}));
  }
  EXPECT_EQ(count(), "c [] 21");
}

TEST_F(Applying, a_new_transaction_or_term_discards_an_unfinished_run) {
  for (const bool by_term : {false, true}) {
    const std::vector<raft::Entry> run = entries_of(kManyRows);
    const raft::Entry other = by_term ? entry(0, "") : entries_of("INSERT INTO t VALUES(2)").at(0);
    const Term term{by_term ? 2U : 1U};
    ASSERT_TRUE(rig.apply(std::span(run).first(run.size() - 1)));
    const raft::Entry discarding = placed(other, next(), term);
    ASSERT_TRUE(rig.apply({&discarding, 1}));
    EXPECT_EQ(rig.database->status().settled, discarding.index);
    expect_refused(placed(run.back(), next(), term));
    ASSERT_TRUE(rig.database->durable_point());
    rig.reopen();
    EXPECT_EQ(count(), "c [] 2");
    EXPECT_EQ(rig.query({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
